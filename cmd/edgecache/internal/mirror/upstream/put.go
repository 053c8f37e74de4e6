package upstream

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/registry"
)

// RecordOfPut returns the record of a response that a handler stores itself, or nil if that may not be
// shared, or is never fresh. The response says for how long, and otherwise the rule of its name does.
func RecordOfPut(o *mirror.Options, name string, status int, h http.Header, body []byte) *registry.Record {
	cc, rule := headers.ParseCacheControl(h["Cache-Control"]), &mirror.Rule{}
	if h["Cache-Control"] == nil && h["Cdn-Cache-Control"] == nil && h["Expires"] == nil {
		rule = o.RuleOfName(name)
	}
	v := judge(o, name, rule, status, h, time.Now())
	personal := cc.Private || h["Set-Cookie"] != nil
	if v.why != "" || v.windows.TTL <= 0 || personal {
		return nil
	}
	rec := o.NewRecord(name, status, h, body, v.age)
	rec.Key.Registry, rec.Wishes = o.Name, v.windows
	for tag := range headers.Members(h["Cache-Tag"]...) { // Workers spell it so
		rec.Tags = withTags(rec.Tags, strings.Fields(tag))
	}
	if !tagsFit(rec.Tags) {
		return nil
	}
	return rec
}

func withTags(tags, more []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(tags, more))))
}

// tagsFit reports whether a record can have all of these tags. If one were left out, its purge would miss the record.
func tagsFit(tags []string) bool {
	return len(tags) <= mirror.MostTags && !slices.ContainsFunc(tags, func(tag string) bool { return len(tag) > registry.MaxName })
}
