package http

import (
	"bytes"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unsafe"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/registry"
)

// A call is one request while it is being answered. Calls are used again for
// later requests. So nobody may keep a call, or a string from it, after the
// handler has returned.
type call struct {
	ctx     *fasthttp.RequestCtx
	port    *port
	live    *live           // the configuration when the request came
	token   *auth.Principal // the caller's token; nil on routes that need none
	access  *auth.Snapshot  // the tokens by which it was judged
	scope   string          // what it was judged for
	refusal error           // why it may not go on, if its rights were taken while it waited
	shard   *shard          // the counters for this call
	class   class
	seen    headerSet
	tick    uint32 // counts the requests of this call from a random start; each 64th is timed

	filterSet   *filterSet // the filters when the request came
	firstPageAt time.Time  // see surveying

	registry string // the parameter {registry} of the path
	name     string // the last parameter of the path
	search   []byte // what follows the question mark, not decoded yet; nil: there is none

	query          registry.Query
	protocol       string          // the name of the face that answers, if one does
	late           string          // the scope that the caller needs to wait, if the route has checked none
	selects        registry.Select // of the lookups of a face
	waited         bool            // a face waits for a change: its further lookups are not noted as reads
	stale          bool            // one of the lists or of the many lookups of a face was stale
	hasReadThrough bool            // so no freeze may hide what the registry has said
	unsteady       bool            // one of its lookups may end otherwise later, as by a filter, and nothing will announce that
	away           bool            // the request waits without its handler
	judged         judgement       // the value of query.Select.Expr, if there is one; not cleared after the request
	result         registry.Result
	view           view
	wait           time.Duration // how long the request may wait for a change; below 0: it does not wait
	index          uint64        // with wait: the index that the client knows
	hasIndex       bool
	tags           []string // the memory of query.Select.Tags
	params         []param
	scratch        []byte // has the decoded path and parameters
	text           []byte // a buffer for the value of a header
	client         netip.Addr
	zone           string // the client's zone, if zoned is set
	zoned          bool   // zone was looked up

	outcome traffic.Request // see [call.count]
	lack    traffic.Request // a failure in spite of which there may be an answer

	problem string       // the last word in the type of the problem that is the answer
	told    *audit.Entry // what the audit log will say of the request; nil: nothing yet
}

func (s *Server) acquireCall(ctx *fasthttp.RequestCtx, p *port) *call {
	c := s.calls.Get().(*call)
	c.ctx, c.port, c.live, c.filterSet = ctx, p, s.live.Load(), s.reader.filterSet.Load()
	return c
}

// release prepares the call for the next request. It keeps the buffers, unless
// they have become unusually large.
func (c *call) release(s *Server) {
	const keep = 64 << 10
	if cap(c.scratch) > keep {
		c.scratch = nil
	}
	c.ctx, c.port, c.live, c.token = nil, nil, nil, nil
	c.filterSet, c.access, c.scope, c.refusal = nil, nil, "", nil
	c.registry, c.name, c.search, c.class = "", "", nil, classOther
	c.protocol, c.late, c.waited, c.away, c.stale = "", "", false, false, false
	c.firstPageAt, c.hasReadThrough = time.Time{}, false
	c.view, c.wait, c.index, c.hasIndex, c.params = viewRecord, -1, 0, false, c.params[:0]
	c.query = registry.Query{}
	c.result.Answer = registry.Answer{}
	c.client, c.zone, c.zoned = netip.Addr{}, "", false
	c.problem, c.told = "", nil
	c.outcome, c.lack = traffic.Request{}, traffic.Request{}
	s.calls.Put(c)
}

// A view is the part of a record that an answer has.
type view uint8

const (
	viewRecord view = iota
	viewDocument
	viewAddresses
	viewNames // of a watch: only the names of what has changed
)

// viewNouns are the values of the parameter view, by view.
var viewNouns = [...]string{"record", "document", "addresses", "names"}

// asString returns b as a string without a copy. The string changes if b does.
func asString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// asBytes returns s as bytes without a copy. They must not be changed.
func asBytes(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// With the following methods and ClientIP, a call implements [registry.Attrs]:
// these are the attributes that filters can read.

// Header returns all lines of a header as one value. It allocates only if there are several.
func (c *call) Header(name string) (string, bool) {
	var few [1][]byte
	lines := c.headerLines(few[:0], name)
	if len(lines) == 1 {
		return asString(lines[0]), true
	}
	return headers.Join(name, lines), len(lines) > 0
}

// parsedHeaders are those of which fasthttp keeps only one line, or what it has made of them.
var parsedHeaders = [...]string{"connection", "content-length", "content-type", "cookie", "trailer", "user-agent"}

// headerLines returns the lines of a header as the client has sent them. It may append them to buf.
func (c *call) headerLines(buf [][]byte, name string) [][]byte {
	h := &c.ctx.Request.Header
	isName := func(other string) bool { return len(other) == len(name) && strings.EqualFold(other, name) }
	if !slices.ContainsFunc(parsedHeaders[:], isName) {
		return h.PeekAll(name)
	}
	for line := range bytes.Lines(h.RawHeaders()) {
		if key, value, _ := bytes.Cut(line, []byte(":")); isName(asString(key)) {
			buf = append(buf, bytes.Trim(value, " \t\r\n"))
		}
	}
	return buf
}

// HeaderNames implements [registry.ListedAttrs].
func (c *call) HeaderNames() (names []string) {
	for name := range c.ctx.Request.Header.All() {
		names = append(names, strings.ToLower(string(name)))
	}
	return names
}

// Query returns the first parameter with this name.
func (c *call) Query(name string) (string, bool) {
	for i := range c.params {
		if c.params[i].key == name {
			return c.params[i].value, true
		}
	}
	return "", false
}

// ClientZone returns the zone in the header Edgecache-Zone. Without this
// header, it returns the zone that is configured for the client's network or,
// if there is none, the zone of this node.
func (c *call) ClientZone() string {
	if !c.zoned { // kept, because filters may ask for it many times
		c.zone, c.zoned = c.findZone(), true
	}
	return c.zone
}

// ClientToken returns the name of the caller's token.
func (c *call) ClientToken() string {
	if c.token == nil || c.token == auth.Anyone {
		return ""
	}
	return c.token.Name
}

func (c *call) findZone() string {
	if zone, _ := c.Header("Edgecache-Zone"); zone != "" {
		return zone
	}
	return c.NetworkZone()
}

// NetworkZone implements [registry.ZoneAttrs].
func (c *call) NetworkZone() string { return c.port.server.ZoneOf(c.senderIP()) }

// ZoneOf returns the zone that is configured for a client's network or, if there
// is none, the zone of this node.
func (s *Server) ZoneOf(addr netip.Addr) string {
	now := s.live.Load()
	for i := range now.zones {
		if now.zones[i].network.Contains(addr) {
			now.patterns.zones.Try(addr)
			return now.zones[i].zone
		}
	}
	return s.deps.Zone
}
