package server

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A handler may give a fetch a TTL, a key and tags. The fetch then is a read like any other, under a name that
// has the [mirror.CacheDirective]. So its entry is on disk, shared, purged and served in an outage.

// A caching is the part of an order that says how it is cached.
type caching struct {
	mode      web.Mode
	directive *mirror.CacheDirective // nil: as the mirror says
	fields    mirror.Fields          // those of directive
	posts     bool                   // it is a POST that only reads
	content   []byte                 // the body of that; nil: it is too long for a name
	purges    []string               // the tags that a write changes
	key       string                 // that of a write, which changes the entries with this key too
}

// cachingOf checks what a handler says about the caching of a fetch.
func (a *asker) cachingOf(r *web.Request) (w caching, err error) {
	said := r.Caching
	if headers.ParseCacheControl(r.Header["Cache-Control"]).NoStore { // from a client, that is only a request to revalidate
		w.mode = web.ModeNoStore
	}
	if w.purges = a.purges; said == nil {
		return w, nil
	}
	ttls, err := mirror.ParseTTLs(said.TTLs)
	if err != nil {
		return w, err
	}
	w.mode, w.purges = max(w.mode, said.Mode), slices.Concat(a.purges, said.Purge)
	if !areTags(said.Tags) || !areTags(w.purges) {
		return w, fmt.Errorf("at most %d tags of 1 to %d bytes of UTF-8 expected", mirror.MostTags, registry.MaxName)
	}
	// Workers give one TTL to the requests of all methods, and rely on it to count only for GET. So the
	// POST of a client stays a write, unless the handler says otherwise.
	ttl, _ := ttls.Of(http.StatusOK)
	w.posts = r.Method == http.MethodPost && (said.Post || ttl > 0 && a.method == http.MethodGet && said.Purge == nil)
	if w.posts && said.Purge != nil {
		return w, errors.New("a POST either reads or invalidates tags; one of them expected")
	}
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == mirror.MethodQuery
	if reads && said.Purge != nil {
		return w, fmt.Errorf("only a write invalidates tags, and %s is a read", r.Method)
	}
	saysMore := ttls != nil || said.Key != "" || said.Tags != nil
	if w.posts || reads && saysMore {
		w.directive = &mirror.CacheDirective{Handler: a.handler.Name, Key: said.Key, Tags: said.Tags, TTLs: ttls}
		w.fields = w.directive.Fields()
	} else {
		w.key = said.Key
	}
	if w.posts {
		w.content, err = contentOf(r.Body)
	}
	return w, err
}

func areTags(tags []string) bool {
	isWrong := func(tag string) bool { return tag == "" || len(tag) > registry.MaxName || !utf8.ValidString(tag) }
	return len(tags) <= mirror.MostTags && !slices.ContainsFunc(tags, isWrong)
}

// contentOf returns a body that can be a part of a name, or nil. The body can still be sent.
func contentOf(body *web.Body) ([]byte, error) {
	if body == nil {
		return []byte{}, nil
	}
	if body.Length > mirror.MaxContent || body.Gzip {
		return nil, nil
	}
	content, err := body.Load()
	if err != nil || len(content) > mirror.MaxContent {
		return nil, err
	}
	return append([]byte{}, content...), nil
}

// caching returns the zero value if in is nil, as it is for a client's request. The next methods take nil too.
func (in *inner) caching() *caching {
	if in == nil {
		return &defaultCaching
	}
	return &in.input.order.caching
}

var defaultCaching caching

// mode returns the strictest that a fetch has been given on its way through handlers.
func (in *inner) mode() web.Mode {
	if in == nil {
		return web.ModeDefault
	}
	return max(in.caching().mode, in.asker.mode)
}

// lacksConfirmation reports whether a lookup has fallen back on a copy that the fetch does not take.
func (in *inner) lacksConfirmation(a *registry.Answer) bool {
	return in.mode() != web.ModeDefault && (a.Hit || outcomeOf(a) == traffic.Stale)
}

// needsParentsTrust reports whether this is a leaf's fetch that its parent may refuse, see [mirror.TakesTrust].
func (t *transaction) needsParentsTrust() bool {
	return t.setup.leaf && (t.inner.isKeyed() || t.inner.caching().posts)
}

// whyDirectiveUnmet returns the [web.Response.Warning] of a fetch that has been answered.
func (ch *chain) whyDirectiveUnmet() string {
	switch {
	case ch.inner.caching().directive != nil && ch.handler != nil:
		return "the TTL, the key and the tags of a fetch do not count, because a further handler answers it; give them to the fetch of that handler"
	case ch.needsParentsTrust() && ch.counted.Reason == string(reasonParent):
		return "a fetch with a key or a POST is not cached, because no parent has answered it; a parent does so only if the leaf's token has the scope write"
	}
	if name := ch.droppedHeader(); name != "" {
		return "the origin does not get the " + name + " of a fetch, because the mirror drops or replaces that header"
	}
	return ""
}

// admitFetch is [conn.admit] for a fetch. A further handler does not learn of a directive, since its answer is no entry.
func (c *conn) admitFetch(scope string) error {
	err := c.admit(scope)
	if err == nil && c.chain.handler == nil {
		c.chain.addDirective()
	}
	return err
}

// addDirective puts among the headers of a request what its handlers have said of it.
func (ch *chain) addDirective() {
	ch.addMarks()
	r, w := &ch.request, ch.inner.caching()
	if r.fields = append(r.fields, w.fields...); w.content != nil {
		r.fields = r.fields.WithContent(r.method, w.content)
	}
}

func (in *inner) isKeyed() bool {
	directive := in.caching().directive
	return directive != nil && directive.Key != ""
}

// outlastsDirective reports whether a fresh copy is older than the TTL of this fetch, because an earlier one had a longer
// TTL. The request then asks for a newer response.
func (t *transaction) outlastsDirective(got *found) bool {
	directive := t.inner.caching().directive
	if directive == nil || got.Stale {
		return false
	}
	ttl, said := directive.TTLs.Of(t.setup.headOf(got.Record).Status)
	if !said || got.Age <= ttl || mirror.Status(got.Record) == 0 {
		return false
	}
	t.query.MaxAge = max(ttl, 0)
	return true
}

// withDirected adds to what a write changes the entries with its key. If its handler has named tags, they replace its
// URL. They also count at the mirrors of the handlers above, which have what those have put.
func (ch *chain) withDirected(changed []registry.Selector) []registry.Selector {
	w := ch.inner.caching()
	own, _ := mirror.URLSelector(ch.setup.Name, ch.request.target) // changed has none either if that fails
	if w.key != "" && slices.Contains(changed, own) {
		if keyed, err := mirror.URLSelector(ch.setup.Name, mirror.KeyedTarget(strings.Clone(ch.request.target), w.key)); err == nil {
			changed = append(changed, keyed)
		}
	}
	if w.purges == nil {
		return changed
	}
	mirrors := []string{ch.setup.Name}
	for _, h := range ch.above() {
		mirrors = append(mirrors, h.mirror)
	}
	changed = slices.DeleteFunc(changed, func(s registry.Selector) bool { return s == own })
	for _, name := range slices.Compact(slices.Sorted(slices.Values(mirrors))) {
		for _, tag := range w.purges {
			changed = append(changed, registry.Selector{Key: registry.Key{Registry: name}, Tag: tag})
		}
	}
	return changed
}
