package coverage

// A Cause says why a read would fail in an outage, or was no hit. The reasons for which requests
// pass the cache are causes too.
type Cause string

// The cache finds these.
const (
	Absent    Cause = "absent" // the name does not exist, so the read does not count
	Missing   Cause = "missing"
	NoRoom    Cause = "no_room"
	Failed    Cause = "failed"
	Purged    Cause = "purged"
	TooOld    Cause = "too_old"
	Forbidden Cause = "forbidden"
	Ended     Cause = "ended"
	NoStore   Cause = "no_store"
	MaxAge    Cause = "max_age"
	Unsynced  Cause = "unsynced"
	Unchecked Cause = "unchecked"
)

// These follow from the reads.
const (
	changingQuery      Cause = "changing_query"
	changingPath       Cause = "changing_path"
	changingHeader     Cause = "changing_header"
	changingCredential Cause = "changing_credential"

	firstRead Cause = "first_read"
	noTTL     Cause = "no_ttl"
	noCache   Cause = "no_cache"
	notFresh  Cause = "not_fresh"
)

// explanations have a remedy only where a setting is known to remove the cause.
var explanations = map[Cause]struct{ text, remedy string }{
	Missing:   {text: "no copy is left: it was purged, evicted or too old"},
	NoRoom:    {"no copy is left, and the node is short of room", "raise `cache.memory`, or keep copies on disk with `node.data_dir` and `store.max_bytes`"},
	Failed:    {text: "the read fails already, and there is no copy"},
	Purged:    {text: "the copy was purged, and nobody has fetched it since"},
	TooOld:    {"the copy is older than an outage allows", "raise `stale_if_error`"},
	Forbidden: {"the origin or a rule limits how long the copy may be served", "set `stale_if_error` in a rule for the path"},
	Ended:     {text: "the value has expired in its registry"},
	NoStore:   {"the registry says no-store or private", "set the registry's `ttl`"},
	MaxAge:    {text: "the client demands a newer answer than the copy, as with max_age"},
	Unsynced:  {text: "the node is not synced, and is set to refuse lookups then"},
	Unchecked: {text: "memory has no copy, and the disk or the peers were too slow to tell"},

	changingQuery:      {"the query does not repeat, so its copy answers nobody", "if the answer does not depend on the changing parameter, name it in a rule's `drop_parameters`"},
	changingPath:       {text: "a time or an ID in the path does not repeat, so its copy answers nobody"},
	changingHeader:     {"a request header does not repeat, so its copy answers nobody", "if the answer does not depend on that header, name it in `forward`"},
	changingCredential: {text: "a credential or a header beside it does not repeat, so its copy answers nobody"},

	firstRead: {text: "the node had no fresh copy at the first read"},
	noTTL:     {"the response has no TTL, so each read asks the origin", "set `ttl` in a rule for the path"},
	noCache:   {"the client asks for a newer response, as with no-cache", "set `ignore_no_cache` in a rule for the path"},
	notFresh:  {text: "the copy was past its TTL, invalidated or evicted"},

	"rule":        {"a rule sends the request past the cache", "remove `pass` from that rule"},
	"credentials": {"the request has a credential", "set `credentials: separate`, unless each request is signed"},
	"request":     {text: "only the origin can answer the request's method, range or condition"},
	"method":      {text: "a mirror stores no response to a POST"},
	"name":        {text: "the URL or the headers are too long for the cache"},
	"vary":        {text: "the response's Vary allows no copy"},
	"private":     {"the response is private, says no-store, or sets a cookie", "a rule's `ttl` overrides no-store, and its `drop_cookies` a cookie; nothing overrides private"},
	"status":      {text: "a response with this status is not stored"},
	"stream":      {text: "the response is a stream"},
	"size":        {"the response is too large, or has too many tags", "for a large body, raise `max_body` and `store.max_bytes`"},
	"foreign":     {text: "the copy is from before a change of the origin"},
	"parent":      {text: "the leaf had neither a parent nor a copy"},
	"proxy":       {text: "the node only forwards such requests"},
}

// Remedy returns the setting that removes the cause, or "".
func (c Cause) Remedy() string { return explanations[c].remedy }
