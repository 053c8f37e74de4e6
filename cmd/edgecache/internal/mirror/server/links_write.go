package server

import (
	"bytes"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/mirror"
)

// mostRestored bounds the body of a write whose links are restored, because it is held in memory.
const mostRestored = 1 << 20

// provesBytes matches the names of headers with a digest or a signature of the body.
var provesBytes = regexp.MustCompile(`(?i)digest|md5|sha\d|checksum|signature`)

// restoreLinks gives the origin its own URLs in the JSON of a write. A client that reads a document, changes it and writes
// it back would otherwise leave those of the mirror there.
func (c *conn) restoreLinks() error {
	r := &c.request
	kind, _, _ := strings.Cut(r.get("Content-Type"), ";")
	fixed := slices.ContainsFunc(r.fields, func(f mirror.Field) bool { return f.Name == "Content-Encoding" || provesBytes.MatchString(f.Name) })
	if c.relinking.base == "" || c.setup.PreserveHost || r.length <= 0 || fixed || !strings.HasSuffix(trim(kind), "json") {
		return nil
	}
	if whole, err := c.takeContent(mostRestored); !whole {
		return err
	}
	var back []mirror.Link
	for _, l := range c.setup.Links() {
		back = append(back, mirror.Link{URL: c.relinking.base + l.Path, Path: l.URL})
	}
	slices.SortStableFunc(back, func(a, b mirror.Link) int { return len(b.URL) - len(a.URL) })  // second hosts lie below the mirror's root
	c.content, _ = io.ReadAll(mirror.ReplaceLinks(bytes.NewReader(c.content), false, back, "")) // reading memory does not fail
	r.length = int64(len(c.content))
	return nil
}
