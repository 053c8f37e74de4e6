package coverage

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/mirror"
)

// A Cause says why a read would fail in an outage, or was no hit. The reasons for which requests
// pass the cache are causes too.
type Cause string

// The cache finds these.
const (
	Absent     Cause = "absent"     // the name does not exist, so the read does not count
	New        Cause = "first_read" // the copy is from after the moment
	Missing    Cause = "missing"
	Failed     Cause = "failed"
	Purged     Cause = "purged"
	TooOld     Cause = "too_old"
	OtherLogin Cause = "other_login"
	Forbidden  Cause = "forbidden"
	Ticket     Cause = "ticket"
	Unshared   Cause = "unshared"
	Ended      Cause = "ended"
	NoStore    Cause = "no_store"
	MaxAge     Cause = "max_age"
	Unsynced   Cause = "unsynced"
	Unchecked  Cause = "unchecked"
)

// PastMirror is the cause of a read with a [traffic.Detour]. It has its answer, but its client's next request would fail.
const PastMirror Cause = "past_mirror"

// These follow from the reads.
const (
	unscanned          Cause = "unscanned"
	changedList        Cause = "changed_list"
	noLastCopy         Cause = "no_last_copy"
	noRoom             Cause = "no_room"
	changingQuery      Cause = "changing_query"
	changingHeader     Cause = "changing_header"
	changingAddress    Cause = "changing_address"
	changingCredential Cause = "changing_credential"

	noTTL    Cause = "no_ttl"
	noCache  Cause = "no_cache"
	notFresh Cause = "not_fresh"
	// askedList is noTTL or noCache for a list. No remedy fits, since an old list does not match the newer ones beside it.
	askedList Cause = "list"
)

// These are the causes of requests that are no reads.
const (
	post    Cause = "post"
	write   Cause = "write"
	refused Cause = "refused"
	denied  Cause = "denied"
)

var texts = map[Cause]string{
	New:        "no earlier read had cached the answer",
	Missing:    "no entry is left: it was invalidated, evicted or too old",
	Failed:     "the read fails already, and nothing is cached",
	Purged:     "the entry was invalidated, and nobody has fetched it since",
	TooOld:     "the entry is older than an outage allows",
	OtherLogin: "another login of the node has fetched the entry, and the origin has not confirmed it since",
	Forbidden:  "the origin or a rule limits how long the entry may be served",
	Ticket:     "the response forbids its reuse, and may be a ticket, since it has not come twice",
	Unshared:   "the site's response has no lifetime, so it may be meant for some visitors only",
	Ended:      "the value has expired in its registry",
	NoStore:    "the registry says no-store or private",
	MaxAge:     "the client demands a newer answer than the entry, as with max_age",
	Unsynced:   "the node is not synced, and is set to refuse lookups then",
	Unchecked:  "memory has no entry, and the disk or the peers were too slow to tell",

	unscanned:          "the node has not scanned the whole list, so its links may lead past the mirror",
	changedList:        "a list has changed and no download has followed it, so its new files may be missing until a build has run",
	noLastCopy:         "no copy is kept for an outage",
	noRoom:             "no entry was left, and the node is short of room",
	changingQuery:      "the query is new, and only other queries were cached",
	changingHeader:     "a request header or the body is new, and only other values were cached",
	changingAddress:    "the address in X-Forwarded-For is new, and a response that is not shareable stays with its address",
	changingCredential: "the credential or a header beside it is new, and only others had an entry",

	noTTL:    "the response has no TTL, so each read asks the origin",
	noCache:  "the client asks for a newer response, as with no-cache",
	notFresh: "the entry was past its TTL, invalidated or evicted, or was only a copy for an outage",

	askedList: "the response may be a list, so the origin is asked whether it has changed",

	post:    "a POST, which no rule caches",
	write:   "a write",
	refused: "the node or a guard refuses the request, for its form, its token or a limit",
	denied:  "a filter denies the request",

	"rule":        "a rule lets the request bypass the cache",
	"credentials": "the request has a credential",
	"request":     "only the origin can answer the request's method, range or condition",
	"method":      "the read is a POST, which no rule caches",
	"name":        "the URL, the headers or the body are too long for the cache",
	"vary":        "the response's Vary forbids caching",
	"private":     "the response is private, says no-store, or sets a cookie",
	"status":      "a response with this status is not stored",
	"stream":      "the response is a stream",
	"size":        "the response is too large, or has too many tags",
	"doubt":       "the origin sent a page of HTML, an empty body or another media type in place of the content, or a status such as 400",
	"foreign":     "the entry is from before a change of the origin",
	"parent":      "the leaf had no entry, and got no answer by way of a parent",
	"filter":      "a filter sends the client to other instances than those that the entries are from",
	"proxy":       "the node only forwards such requests",
	"guard":       "a guard admits nobody by a stale response, unless its mirror or rule has `stale_if_error`",
	"handler":     "the handler fails already",

	traffic.ReasonFailedFilter: "a filter fails already, or the node lacks one",
}

// text describes a cause with the details of a request that has it.
func (c Cause) text(r *traffic.Request) string {
	text := cmp.Or(texts[c], "the request bypasses the cache")
	if names := r.Detail().Credential; names != "" && c == "credentials" {
		text += " in " + traffic.ShownWords(names)
	}
	return text
}

// causeOf says why the reads of a key would have failed, or else why they were no hits.
func (o *Outage) causeOf(k *Key) Cause {
	reason := Cause(k.newest.Reason)
	uncopied := k.Cause == Missing || k.Cause == New
	switch {
	case k.newest.Detour != nil:
		return PastMirror
	case k.Cause != "" && k.hasFailed() && reason == Cause(mirror.ReasonStatus): // the origin's own error
		return Failed
	case k.lacksLastCopy() && (reason != "" || k.Cause != TooOld):
		return noLastCopy
	case k.Cause == TooOld && k.StrangersCopy != "":
		return TooOld
	case reason != "" && k.Cause != New: // a proxy has copies of its own
		return reason
	case k.Cause == Missing && k.hasFailed():
		return Failed
	case uncopied && o.LacksRoom && o.history[traitsOf(&k.newest).same].before:
		return noRoom
	case k.Cause == New, k.Cause == Missing && o.LacksRoom:
		return o.whatIsNew(k)
	case k.Cause != "":
		return k.Cause
	case k.Status != 0 && k.TTL == 0:
		return o.unlessList(k, noTTL)
	case k.wasNew && k.misses == 1:
		return o.whatIsNew(k)
	case k.MaxAge >= 0 && k.MaxAge < k.TTL:
		return o.unlessList(k, noCache)
	case k.MaxAge >= 0 && !k.newest.URL:
		return MaxAge
	}
	return notFresh
}

// unlessList returns askedList in place of a cause if the key may be a list. A mirror without a profile has lists too.
func (o *Outage) unlessList(k *Key, cause Cause) Cause {
	if k.Status == http.StatusOK && (isKnownList(k.Name) || o.hasContent() && o.Mirror.MayBeList(k.Name)) {
		return askedList
	}
	return cause
}

// lacksLastCopy reports whether the reads fail for want of a stranger's copy that is not going to come.
func (k *Key) lacksLastCopy() bool { return k.fails() && k.Cause != New && k.whyNoCopy != "" }

// namesAddress reports whether the key is that of one address among several.
func (k *Key) namesAddress() bool {
	if !k.Headers.Known() || mirror.UpToSelection(k.Name) == "" {
		return false
	}
	for name := range k.Headers.All() {
		if name == "X-Forwarded-For" {
			return true
		}
	}
	return false
}

// whatIsNew names the part of a request that no read before the moment had.
func (o *Outage) whatIsNew(k *Key) Cause {
	t := traitsOf(&k.newest)
	url, _, _ := strings.Cut(k.Name, "#")
	switch knownURL := o.history[t.url].before; {
	case knownURL && k.namesAddress():
		return changingAddress
	case knownURL && mirror.IsPrivate(k.Name):
		return changingCredential
	case knownURL && mirror.HasHeaders(k.Name):
		return changingHeader
	case !knownURL && strings.Contains(url, "?") && o.history[t.path].before:
		return changingQuery
	}
	return New
}

func causeOfOther(r *traffic.Request) Cause {
	switch {
	case r.Outcome == traffic.Refused:
		return refused
	case r.Outcome == traffic.Denied:
		return denied
	case r.Detail().Post:
		return post
	}
	return write
}
