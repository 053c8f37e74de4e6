// Package linkscan finds the links to files in the index of a package registry, without parsing it.
package linkscan

import (
	"bytes"
	"context"
	"io"
	"iter"
	"strings"
	"unsafe"
)

// A Key is the text after which a format of index has the URL of a file. A homepage, a README or a
// dependency may name an archive too, but no install of this package depends on those.
type Key struct {
	text  string
	Mixed bool // the format also has other links there, so only the name shows a package
}

// AnyString finds the links of JSON in a format that the node does not know.
var AnyString = Key{`"`, true}

// An indexFormat is what the windows of an index have shown of its format so far.
type indexFormat struct {
	first    byte // that is no space
	npm, lfs bool
}

// keysFor takes the next window.
func (f *indexFormat) keysFor(window []byte) []Key {
	if start := bytes.TrimLeft(window, "\ufeff \t\r\n"); f.first == 0 && len(start) > 0 {
		f.first = start[0]
	}
	switch {
	case f.first == '<':
		return []Key{{"href=", true}}
	case f.first != '{' && f.first != '[': // Helm uses only the first URL of a chart
		return []Key{{" urls:", false}}
	case f.npm || bytes.Contains(window, []byte(`"tarball"`)):
		f.npm = true
		return []Key{{`"tarball"`, true}}
	case f.lfs || bytes.Contains(window, []byte(`"oid"`)):
		f.lfs = true
		return []Key{{`"href"`, false}}
	}
	return []Key{{`"url"`, true}, {`"urls"`, true}, {`"packageContent"`, false}, {`"dl"`, false}}
}

const (
	windowSize = 1 << 20
	overlap    = 32 << 10 // more than a link and its key have
)

// Scan yields the links that may lead to the files of an index. With anyKey, [AnyString] counts too.
// It reads in a sliding window, so it may yield a link twice, and yield must not keep one.
func Scan(ctx context.Context, index io.Reader, anyKey bool, yield func(link string, key Key) bool) error {
	var window bytes.Buffer
	var format indexFormat
	for ctx.Err() == nil {
		_, err := io.CopyN(&window, index, windowSize)
		if err == io.EOF {
			window.WriteByte('\n') // it ends a link in the last line
		}
		keys := format.keysFor(window.Bytes())
		if anyKey {
			keys = append(keys, AnyString)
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
		window.Truncate(copy(window.Bytes(), window.Bytes()[window.Len()-overlap:]))
	}
	return ctx.Err()
}

// fileLinks yields the links with a host that may lead to the files of an index, each with its key.
// The index may be cut short, so no parser could read it.
func fileLinks(index []byte, keys []Key) iter.Seq2[string, Key] {
	return func(yield func(string, Key) bool) {
		if !bytes.Contains(index, []byte("//")) && !bytes.Contains(index, []byte(`\/`)) { // this spares a search for each key
			return
		}
		for _, key := range keys {
			for rest := unsafe.String(unsafe.SliceData(index), len(index)); ; {
				_, rest, _ = strings.Cut(rest, key.text)
				rest = strings.TrimLeft(rest, " \t\r\n:-[\"'")
				end := strings.IndexAny(rest, " \t\r\n,<>\"'")
				if end < 0 {
					break
				}
				link := strings.ReplaceAll(strings.TrimSuffix(rest[:end], "]"), `\/`, "/")
				if rest = rest[end:]; HasHost(link) && !yield(link, key) {
					return
				}
			}
		}
	}
}

// HasHost reports whether a link of HTTP names its host.
func HasHost(link string) bool {
	return strings.HasPrefix(link, "https://") || strings.HasPrefix(link, "http://") || strings.HasPrefix(link, "//")
}
