package upstream

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// Rules judges stored responses by the options of a mirror. A leaf has these without a [Source].
type Rules struct {
	Options *mirror.Options
	Logins  mirror.Logins
}

// DirectivesOf returns the windows that a stored response would have got under these options.
func (r Rules) DirectivesOf(rec *registry.Record) registry.Freshness {
	head := r.Options.Head(rec)
	if head.Status == 0 || head.Audience.IsNobody() {
		return rec.Wishes
	}
	if mirror.IsGuide(rec) {
		return windowsOfGuide
	}
	if mirror.IsStrangersCopy(rec) {
		return windowsOfStranger(r.Options.RuleOfName(rec.Key.Name))
	}
	if mirror.HasSoleUser(rec) {
		r.Options = r.Options.ForSoleUser()
	}
	rule, h := r.Options.RuleOfName(rec.Key.Name), head.Header()
	h.Set("Age", strconv.Itoa(int(head.Age/time.Second)))
	came, dated := mirror.ParseDate(h.Get("Date"))
	if !dated {
		came = time.Now()
	}
	v := judge(r.Options, rec.Key.Name, rule, head.Status, h, came, true)
	disowned := v.why == mirror.ReasonPrivate && mirror.IsConfidential(rec)
	if v.why != "" && head.Status < http.StatusBadRequest && !disowned { // only a former rule had it stored, so it has no TTL any more
		v = judge(r.Options, rec.Key.Name, &mirror.Rule{StaleIfError: rule.StaleIfError}, http.StatusOK, http.Header{}, came, true)
	}
	if mirror.IsLastCopy(rec) && v.reuse == reuseByHeaders { // the record lacks the cookie that forbade this
		v.windows.TTL = 0
	}
	v.windows.StaleWhileRevalidate = min(v.windows.StaleWhileRevalidate, rec.Wishes.StaleWhileRevalidate)
	return v.windows
}

// DirectivesOf is [Rules.DirectivesOf], for the cache.
func (s *Source) DirectivesOf(rec *registry.Record) registry.Freshness {
	return Rules{Options: &s.options}.DirectivesOf(rec)
}

// Proves is [mirror.Options.Proves], for the cache.
func (r Rules) Proves(ctx context.Context, name string) bool { return r.Options.Proves(ctx, name) }

// Proves is [Rules.Proves], for the cache.
func (s *Source) Proves(ctx context.Context, name string) bool { return s.options.Proves(ctx, name) }

// Adopted is [mirror.Options.Adopted], for the cache.
func (r Rules) Adopted(rec *registry.Record) *registry.Record { return r.Options.Adopted(rec) }

// Adopted is [Rules.Adopted], for the cache.
func (s *Source) Adopted(rec *registry.Record) *registry.Record { return s.options.Adopted(rec) }

// MayBeList is [mirror.Options.MayBeList], for the cache.
func (r Rules) MayBeList(name string) bool { return r.Options.MayBeList(name) }

// MayBeList is [Rules.MayBeList], for the cache.
func (s *Source) MayBeList(name string) bool { return s.options.MayBeList(name) }
