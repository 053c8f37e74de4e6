package mirror

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A handler may say how its fetch is to be cached. That travels among the fields of the request, as a
// [Content] does. directiveField counts as a hashed header, so the entry has a name that no client and no other
// handler gets. ttlField counts as a harmless one, so a new TTL finds the old entries.
const (
	directiveField = ":wish"
	ttlField       = ":ttl"
)

// MostTags bounds the tags of a record, and those of one purge.
const MostTags = 128

// A CacheDirective is what a handler says about the caching of a read.
type CacheDirective struct {
	Handler string
	Key     string // stands for the query and the body; "": these count themselves
	Tags    []string
	TTLs    TTLs
}

// Fields returns what a request with this directive has beyond its headers.
func (w *CacheDirective) Fields() Fields {
	named := url.Values{"handler": {w.Handler}, "tag": slices.Compact(slices.Sorted(slices.Values(w.Tags)))}
	if w.Key != "" {
		named.Set("key", w.Key)
	}
	return Fields{{Name: directiveField, Value: named.Encode()}, {Name: ttlField, Value: w.TTLs.String()}}
}

// CacheDirective is the reverse of [CacheDirective.Fields]. It returns nil for a request without a directive.
func (h Fields) CacheDirective() *CacheDirective {
	at := slices.IndexFunc(h, isDirective)
	if at < 0 {
		return nil
	}
	named, _ := url.ParseQuery(h[at].Value) // a wrong one has a name of its own, which no handler asks for
	ttls, _ := ParseTTLs(strings.Join(h.Values(ttlField), " "))
	return &CacheDirective{Handler: named.Get("handler"), Key: named.Get("key"), Tags: named["tag"], TTLs: ttls}
}

// isDirective is false for a [Mark].
func isDirective(f Field) bool {
	return f.Name == directiveField && strings.HasPrefix(f.Value, "handler=")
}

func (h Fields) hasKey() bool {
	return slices.ContainsFunc(h, func(f Field) bool { return isDirective(f) && strings.Contains(f.Value, "&key=") })
}

// KeyedTarget returns the target under which the response for a key is stored. It keeps the path, so that
// rules, filters and the rights of tokens mean what they say. It has the query of the key, so that a key
// which is a URL can be purged by that.
func KeyedTarget(target, key string) string {
	path, _, _ := strings.Cut(target, "?")
	key, _, _ = strings.Cut(key, "#")
	_, query, asks := strings.Cut(key, "?")
	if keyed := path + "?" + query; asks && CheckTarget(keyed) == nil {
		return Encoded(keyed)
	}
	return path
}

// TakesTrust reports whether a fetch with these [Relayed] headers goes by the word of a handler on the
// other node: that a POST only reads, or that two requests with one key get the same response. Whoever
// may say so can write at the origin, or choose what that handler gets on all nodes.
func TakesTrust(relayed string) bool {
	if !strings.Contains(relayed, directiveField) {
		return false
	}
	fields := parseRelayed("", relayed).Fields()
	directive := fields.CacheDirective()
	return directive != nil && (directive.Key != "" || fields.hasKey() || fields.Content() != nil)
}

// NamesOtherPath reports whether a fetch with these [Relayed] headers tells the origin one of [OtherPath].
// That could get around the rules of the other node's token.
func NamesOtherPath(relayed string) bool {
	return strings.Contains(relayed, directiveField) && slices.ContainsFunc(parseRelayed("", relayed).Fields(), func(f Field) bool {
		mark, of := MarkOf(f)
		return mark != "" && slices.Contains(OtherPath, http.CanonicalHeaderKey(of.Name))
	})
}

// TTLs are how long responses are fresh, by their status. The first that covers a status counts.
type TTLs []statusTTL

type statusTTL struct{ first, last, seconds int }

const (
	mostTTLs   = 32
	longestTTL = 1<<31 - 1 // seconds, as in Cache-Control
)

// ParseTTLs reads a list such as "200-299=300 404=10 500-599=-1". A negative time forbids storing.
func ParseTTLs(text string) (list TTLs, _ error) {
	for item := range strings.FieldsSeq(text) {
		statuses, seconds, _ := strings.Cut(item, "=")
		from, to, ranged := strings.Cut(statuses, "-")
		if !ranged {
			to = from
		}
		first, _ := strconv.Atoi(from) // 0 is no status
		last, _ := strconv.Atoi(to)
		ttl, err := strconv.Atoi(seconds)
		switch {
		case first < 100 || last < first || last > 999 || err != nil:
			return nil, fmt.Errorf("TTL %.40q: statuses and whole seconds expected, like 200-299=300 or 404=10", item)
		case len(list) == mostTTLs:
			return nil, fmt.Errorf("at most %d TTLs expected", mostTTLs)
		}
		list = append(list, statusTTL{first, last, min(max(ttl, -1), longestTTL)})
	}
	return list, nil
}

func (list TTLs) String() string {
	items := make([]string, len(list))
	for i, t := range list {
		items[i] = fmt.Sprintf("%d-%d=%d", t.first, t.last, t.seconds)
	}
	return strings.Join(items, " ")
}

// Of returns the TTL of a status, and whether the list has one. It is negative if the response must not be stored.
func (list TTLs) Of(status int) (time.Duration, bool) {
	for _, t := range list {
		if t.first <= status && status <= t.last {
			return time.Duration(t.seconds) * time.Second, true
		}
	}
	return 0, false
}

// WithTTL returns a copy of the rule in which a status has this TTL.
func (r Rule) WithTTL(status int, ttl time.Duration) *Rule {
	r.TTL, r.StatusTTL = nil, map[string]time.Duration{strconv.Itoa(status): ttl}
	return &r
}
