package face

import (
	"net/http"
	"time"

	"github.com/edgecache/edgecache/http/internal/expr"
	"github.com/edgecache/edgecache/http/internal/toolsearch"
	"github.com/edgecache/edgecache/registry"
)

// A Call is one request. It and all strings that it returns are valid until
// Serve returns.
//
// The parameters of the request are those of Query. A parameter that the face
// does not know is ignored, because clients of other protocols may send any.
//
// Package http has the one implementation. A face that changes a method embeds the
// Call, and so keeps all checks of the caller's rights.
type Call interface {
	registry.Attrs

	// Method returns the method of the request.
	Method() string
	// Name returns the parameter of the path.
	Name() string
	// Unescape decodes a part of a path.
	Unescape(text string) (string, error)
	// Values returns all values of a parameter, of which Query returns the first.
	Values(key string) []string
	// Origin returns the beginning of links to this node, without a slash at the
	// end: http.public_url or, without that, scheme and host as the client wrote
	// them.
	Origin() string
	// JSONBody returns the body of the request. It refuses a web page that http.cors does
	// not name, whatever the page's host name resolves to.
	JSONBody() ([]byte, error)
	// Meter begins the budget for the client's filter expression.
	Meter() expr.Meter

	// AuthorizeRead checks the caller's token, which Face.Rest has not done yet.
	AuthorizeRead() error
	// Reads returns the caller's rules. They may change during Await. A record of kind
	// [registry.KindKeys] has many keys, of which the caller may read only some. So lookups
	// and subscriptions of that kind ignore the rules, and the face must apply them to each key.
	Reads() *registry.Reads
	// MayRead reports whether the caller may read anything of a registry. If not, no
	// answer may tell that the registry exists.
	MayRead(registry string) bool
	// CheckWrite returns an error if the token's registries do not include this one.
	// It is for the function that Forward calls.
	CheckWrite(registry string) error
	// Audience returns with whom the request shares views of all services.
	Audience() Audience

	// Screening says what filters may keep from the clients of a registry.
	Screening(in string) registry.Screening
	// Admit returns the error of a filter that denies a name, or that fails closed.
	// For a key without a name, only a filter counts that refuses the caller altogether.
	Admit(key registry.Key) error
	// Hides reports whether a filter hides an MCP server, and so its tools.
	Hides(server string) bool
	// FiltersIndex returns the index of the last change of a filter, or 0.
	FiltersIndex() uint64

	// Select says which instances the lookups that follow select. Without it they
	// select the healthy ones.
	Select(s registry.Select)
	// Lookup looks up a name, in one registry or, if registryName is empty, in
	// all of the kind. The result is valid until the next call of Lookup. A hit
	// allocates nothing. If the client asks for a younger answer than can be had,
	// it gets the one that the node holds.
	Lookup(kind registry.Kind, registryName, name string) (*registry.Result, error)
	// LookupAll looks up many names, several at the same time. The results are
	// in the order of the keys. The client's Cache-Control does not count, because
	// a reload of a web page would then ask the registries for each name.
	LookupAll(kind registry.Kind, keys []registry.Key) []Found
	// ReadThrough is like LookupAll, but asks the registries themselves, see
	// [registry.ReadThrough]. A name fails if its registry does not answer. Later
	// lookups of the other names get these answers, or newer ones.
	ReadThrough(kind registry.Kind, keys []registry.Key) []Found
	// Names returns one page of names. No filter has judged them, so a face must
	// show only those whose lookup succeeds.
	Names(q *registry.NamesQuery) (registry.NamesPage, error)
	// ReadNamesThrough is like Names, but asks the registries themselves. Later pages
	// are of the list that the first one has loaded.
	ReadNamesThrough(q *registry.NamesQuery) (registry.NamesPage, error)
	// Document returns the document to serve, which filters may have rewritten:
	// that of rec.Versions[version] or, for [registry.OwnDocument], the record's
	// own. Nobody may change its bytes.
	Document(rec *registry.Record, version int) (document []byte, mediaType string, err error)
	toolsearch.Searcher
	// Await answers a blocking request. It calls look at once, and then whenever
	// something that is subscribed to may have changed, until look reports a
	// change or fails, the time is over, or the client is gone. A name that does
	// not exist is no failure. Await returns the last error of look. The strings
	// in to must outlive the call.
	Await(to registry.Subscribe, wait time.Duration, look func() (changed bool, err error)) error
	// LookAgain is for a look that holds a stale record back. Await then repeats it now and then, because
	// nothing announces that the registry has confirmed a record.
	LookAgain()

	// Forward lets another server answer. send gets the request as it came, except
	// for what concerns only the connection or this node, and its context ends when
	// the answer has been sent or the client is gone. The answer is passed on piece
	// by piece. The caller needs a token even if the face needs none, and a request
	// that may change something needs one with the scope write. Requests of web
	// pages are refused.
	Forward(send func(*http.Request) (*http.Response, error)) error
	// Audit makes the audit log say that the caller wants to write, and how, such as
	// "PUT /v1/kv/color". The text must have no secrets. An empty one takes that
	// back, for a request that changes nothing.
	Audit(request string)
	// Invalidate says that something has changed in a registry. It returns when
	// every node knows that, or after some seconds, because what was changed
	// cannot be undone.
	Invalidate(changed []registry.Selector)
	// Replaced is like Invalidate, for a write that has certainly happened. The old
	// answers are not served during an outage either.
	Replaced(changed []registry.Selector)

	// SetHeader sets a header of the answer.
	SetHeader(name, value string)
	// SetNumber does the same for a number, and allocates nothing.
	SetNumber(name string, value uint64)
	// WriteDocument answers with the document that Document returns, unchanged,
	// with its ETag, or with status 304 if the client has it. An empty mediaType
	// means that of the document.
	WriteDocument(out *registry.Result, version int, mediaType string) error
	// Write answers with a body that the face made from out. The ETag is a hash
	// of the body, and out may be nil. The caller must not change body
	// afterwards.
	Write(out *registry.Answer, mediaType string, body []byte) error
	// WriteBody does the same with a body whose hash is known.
	WriteBody(out *registry.Answer, mediaType string, body Body) error
	// Respond answers with a body that nobody may keep.
	Respond(status int, mediaType string, body []byte)
	// Explain returns what the native API would tell this caller of an error, for a
	// protocol whose errors are in the body.
	Explain(err error) string
}
