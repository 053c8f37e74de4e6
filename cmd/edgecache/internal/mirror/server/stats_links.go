package server

import (
	"bytes"
	"context"
	"io"
	"iter"
	"strings"
)

// A linkKey is the text after which a format of index has the URL of a file. A homepage, a README or a
// dependency may name an archive too, but no install of this package depends on those.
type linkKey struct {
	text     string
	anything bool // the format also has other links there, so only the name shows a package
}

// anyString finds the links of JSON in a format that the node does not know.
var anyString = linkKey{`"`, true}

// An indexFormat is what the windows of an index have shown of its format so far.
type indexFormat struct {
	first    byte // that is no space
	npm, lfs bool
	anyKey   bool // anyString counts too
}

// keysFor takes the next window.
func (f *indexFormat) keysFor(window []byte) []linkKey {
	if start := bytes.TrimLeft(window, "\ufeff \t\r\n"); f.first == 0 && len(start) > 0 {
		f.first = start[0]
	}
	switch {
	case f.first == '<':
		return []linkKey{{"href=", true}}
	case f.first != '{' && f.first != '[': // Helm uses only the first URL of a chart
		return []linkKey{{" urls:", false}}
	case f.npm || bytes.Contains(window, []byte(`"tarball"`)):
		f.npm = true
		return []linkKey{{`"tarball"`, true}}
	case f.lfs || bytes.Contains(window, []byte(`"oid"`)):
		f.lfs = true
		return []linkKey{{`"href"`, false}}
	}
	return []linkKey{{`"url"`, true}, {`"urls"`, true}, {`"packageContent"`, false}, {`"dl"`, false}}
}

const (
	scanWindow  = 1 << 20
	scanOverlap = 32 << 10 // more than a link and its key have
)

// scanLinks is [fileLinks] for a whole index, in a sliding window. So it may yield a link twice, and yield must not keep one.
func scanLinks(ctx context.Context, index io.Reader, format indexFormat, yield func(link string, key linkKey) bool) error {
	var window bytes.Buffer
	for ctx.Err() == nil {
		_, err := io.CopyN(&window, index, scanWindow)
		if err == io.EOF {
			window.WriteByte('\n') // it ends a link in the last line
		}
		keys := format.keysFor(window.Bytes())
		if format.anyKey {
			keys = append(keys, anyString)
		}
		for link, key := range fileLinks(window.Bytes(), keys) {
			if !yield(link, key) {
				return nil
			}
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		window.Truncate(copy(window.Bytes(), window.Bytes()[window.Len()-scanOverlap:]))
	}
	return ctx.Err()
}

// fileLinks yields the links with a host that may lead to the files of an index, each with its key.
// The index may be cut short, so no parser could read it.
func fileLinks(index []byte, keys []linkKey) iter.Seq2[string, linkKey] {
	return func(yield func(string, linkKey) bool) {
		for _, key := range keys {
			for rest := asString(index); ; {
				_, rest, _ = strings.Cut(rest, key.text)
				rest = strings.TrimLeft(rest, " \t\r\n:-[\"'")
				end := strings.IndexAny(rest, " \t\r\n,<>\"'")
				if end < 0 {
					break
				}
				link := strings.ReplaceAll(strings.TrimSuffix(rest[:end], "]"), `\/`, "/")
				if rest = rest[end:]; hasHost(link) && !yield(link, key) {
					return
				}
			}
		}
	}
}

func hasHost(link string) bool {
	return strings.HasPrefix(link, "https://") || strings.HasPrefix(link, "http://") || strings.HasPrefix(link, "//")
}
