package server

import (
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/mirror"
)

// queries reports whether the request is a read with a body. It judges the target as [conn.admit] will leave it.
func (t *transaction) queries() bool {
	r := &t.request
	return t.inner.caching().posts || !r.reads() && t.setup.Queries(r.method, mirror.Encoded(mirror.WithoutSingleDots(r.target)))
}

// readWithContent answers a read whose body is a part of its name. One with a longer body passes.
func (c *conn) readWithContent() error {
	r := &c.request
	defer c.endUpload()
	whole, err := c.takeContent(r.fields.MostContent())
	if err == nil && c.guarded && mirror.AsksToUpload(r.target, c.content) {
		_, err = c.guest.Enter(string(c.shownToken), access.Write, c.route.host, c.setup.anyPage)
	}
	if err != nil {
		return err
	}
	if !whole {
		return c.pass(reasonName)
	}
	if strings.HasSuffix(r.target, "/objects/batch") && c.setup.Contents != nil {
		sortTransfers(c.content)
	}
	r.dropHopByHop() // before the content takes its type from the headers
	r.fields = r.fields.WithContent(r.method, c.content)
	return c.readWithinBudget()
}

var transfers = regexp.MustCompile(`"transfers":\[("[\w-]+"(?:,"[\w-]+")+)\]`)

// sortTransfers gives the adapters in a batch of Git LFS one order. The client shuffles them, and each order
// would have its own entry. The chosen one is the client's most frequent, so stored entries are still found.
func sortTransfers(batch []byte) {
	if found := transfers.FindSubmatch(batch); found != nil {
		names := strings.Split(string(found[1]), ",")
		rank := func(name string) string { return strings.TrimPrefix(name, `"lfs-standalone-file"`) }
		slices.SortFunc(names, func(a, b string) int { return strings.Compare(rank(a), rank(b)) })
		copy(found[1], strings.Join(names, ","))
	}
}

// takeContent reads the body into c.content, and reports whether that has all of it. The caller must call endUpload.
func (c *conn) takeContent(most int64) (whole bool, err error) {
	r := &c.request
	if r.length > most {
		return false, nil
	}
	if err = c.beginUpload(); err == nil && c.upload != nil {
		c.upload.keep(int(most))
		c.content, err = io.ReadAll(io.LimitReader(c.upload, most+1))
	}
	if whole = err == nil && int64(len(c.content)) <= most; whole {
		r.length = int64(len(c.content))
	}
	return whole, err
}
