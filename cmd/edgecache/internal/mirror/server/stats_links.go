package server

import (
	"bytes"
	"iter"
	"strings"
)

// A linkKey is the text after which a format of index has the URL of a file. A homepage, a README or a
// dependency may name an archive too, but no install of this package depends on those.
type linkKey struct {
	text     string
	anything bool // the format also has other links there, so only the name shows a package
}

func linkKeysOf(index []byte) []linkKey {
	switch start := bytes.TrimLeft(index, "\ufeff \t\r\n"); {
	case bytes.HasPrefix(start, []byte("<")):
		return []linkKey{{"href=", true}}
	case !bytes.HasPrefix(start, []byte("{")): // Helm uses only the first URL of a chart
		return []linkKey{{" urls:", false}}
	case bytes.Contains(index, []byte(`"tarball"`)): // npm
		return []linkKey{{`"tarball"`, true}}
	case bytes.Contains(index, []byte(`"oid"`)): // Git LFS
		return []linkKey{{`"href"`, false}}
	}
	return []linkKey{{`"url"`, true}, {`"urls"`, true}, {`"packageContent"`, false}, {`"dl"`, false}}
}

// fileLinks yields the links with a host that may lead to the files of an index, and [linkKey.anything].
// The index may be cut short, so no parser could read it.
func fileLinks(index []byte) iter.Seq2[string, bool] {
	return func(yield func(string, bool) bool) {
		for _, key := range linkKeysOf(index) {
			for rest := asString(index); ; {
				_, rest, _ = strings.Cut(rest, key.text)
				rest = strings.TrimLeft(rest, " \t\r\n:-[\"'")
				end := strings.IndexAny(rest, " \t\r\n,<>\"'")
				if end < 0 {
					break
				}
				link := strings.ReplaceAll(strings.TrimSuffix(rest[:end], "]"), `\/`, "/")
				if rest = rest[end:]; hasHost(link) && !yield(link, key.anything) {
					return
				}
			}
		}
	}
}

func hasHost(link string) bool {
	return strings.HasPrefix(link, "https://") || strings.HasPrefix(link, "http://") || strings.HasPrefix(link, "//")
}
