package upstream

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// RecordOfPut returns the record of a response that a handler stores itself, or else says why it is not
// stored. The response says for how long, and otherwise the rule of its name does.
func RecordOfPut(o *mirror.Options, name string, status int, h http.Header, body []byte, tags []string) (_ *registry.Record, whyNot string) {
	cc, rule := headers.ParseCacheControl(h["Cache-Control"]), &mirror.Rule{}
	if h["Cache-Control"] == nil && h["Cdn-Cache-Control"] == nil && h["Expires"] == nil {
		rule = o.RuleOfName(name)
	}
	v := judge(o, name, rule, status, h, time.Now(), true)
	switch {
	case h["Set-Cookie"] != nil:
		return nil, "the response sets a cookie; delete Set-Cookie first"
	case cc.Private || v.lastCopy || v.why == mirror.ReasonPrivate:
		return nil, "the response is private or no-store"
	case v.why != "" || v.windows.TTL <= 0:
		return nil, "the response has no TTL; give it a Cache-Control with max-age"
	case slices.Contains(o.Unkeyed(h), "*"):
		return nil, "the response has Vary: *"
	}
	rec := o.NewRecord(name, status, h, body, v.age)
	rec.Key.Registry, rec.Wishes, rec.Tags = o.Name, v.windows, withTags(rec.Tags, tags)
	for tag := range headers.Members(h["Cache-Tag"]...) { // Workers spell it so
		rec.Tags = withTags(rec.Tags, strings.Fields(tag))
	}
	if !tagsFit(rec.Tags) {
		return nil, fmt.Sprintf("a response may have %d tags of %d bytes", mirror.MostTags, registry.MaxName)
	}
	return rec, ""
}

func withTags(tags, more []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(tags, more))))
}

// tagsFit reports whether a record can have all of these tags. If one were left out, its purge would miss the record.
func tagsFit(tags []string) bool {
	return len(tags) <= mirror.MostTags && !slices.ContainsFunc(tags, func(tag string) bool { return len(tag) > registry.MaxName })
}
