package upstream

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// Rules judges stored responses by the options of a mirror. A leaf has these without a [Source].
type Rules struct{ Options *mirror.Options }

// WishesOf returns the windows that a stored response would have got under these options.
func (r Rules) WishesOf(rec *registry.Record) registry.Freshness {
	head := r.Options.Head(rec)
	if head.Status == 0 {
		return rec.Wishes
	}
	path, _, _ := strings.Cut(rec.Key.Name, "#")
	rule, h := r.Options.Rule("/"+path), head.Header()
	h.Set("Age", strconv.Itoa(int(head.Age/time.Second)))
	came, dated := mirror.ParseDate(h.Get("Date"))
	if !dated {
		came = time.Now()
	}
	v := judge(r.Options, rule, head.Status, h, came)
	if v.why != "" && head.Status < http.StatusBadRequest { // only a former rule had it stored, so it has no TTL any more
		v = judge(r.Options, &mirror.Rule{StaleIfError: rule.StaleIfError}, http.StatusOK, http.Header{}, came)
	}
	v.windows.StaleWhileRevalidate = min(v.windows.StaleWhileRevalidate, rec.Wishes.StaleWhileRevalidate)
	return v.windows
}

// WishesOf is [Rules.WishesOf], for the cache.
func (s *Source) WishesOf(rec *registry.Record) registry.Freshness {
	return Rules{&s.options}.WishesOf(rec)
}
