package dns

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"runtime/debug"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/registry"
)

// A worker answers queries, one at a time. It keeps what it needs for that, so
// that an answer from memory allocates nothing.
type worker struct {
	s      *Server
	q      question
	r      reply
	lookup registry.Query
	result registry.Result
	tags   [1]string
	client client
	random *rand.Rand
	view   *view  // in which the name is looked up
	port   string // the name of the port that SRV records have; "": the main one
	nested []byte // shop/web for a question about shop.web; empty without a tag

	request traffic.Request // what the query will be counted as

	patient    bool // the answer may wait for a registry
	lastResort bool // there is no place for waiting, so a stale answer is better than none

	maxAddresses int     // of a service in the reply
	undrawn      []int32 // the selected instances that may yet get into the reply

	written marks        // the hosts and instances in the reply
	extras  []netip.Addr // the addresses that SRV records in the reply point to
	suffix  []byte       // of their names: addr and the datacenter

	target  string   // the name that r.alias stands for
	aliases []string // the names that led to this question
}

// A client is what filters may know of it.
type client struct {
	addr netip.Addr
	zone func(netip.Addr) string

	nonBlocking bool // other queries wait for this goroutine
}

func (c *client) Header(string) (string, bool) { return "", false }
func (c *client) Query(string) (string, bool)  { return "", false }
func (c *client) ClientIP() netip.Addr         { return c.addr }
func (c *client) ClientToken() string          { return "" }
func (c *client) NonBlocking() bool            { return c.nonBlocking }

func (c *client) ClientZone() string {
	if c.zone == nil {
		return ""
	}
	return c.zone(c.addr)
}

func (s *Server) newWorker() *worker {
	return &worker{s: s, random: rand.New(rand.NewPCG(s.random.Uint64(), s.random.Uint64())), client: client{zone: s.o.Zone}}
}

// An outcome says what became of a query.
type outcome uint8

const (
	answered outcome = iota // the reply is complete
	dropped                 // there must be no reply
	later                   // a registry must be asked, which may take long
	foreign                 // the name belongs to somebody else
	passedOn                // Consul must answer
)

// answer appends the reply to a query. limit is the most bytes that it may have,
// or 0 if the client says that. If patient is false, answer asks no registry.
func (w *worker) answer(dst, query []byte, from netip.Addr, limit int, patient bool) (reply []byte, what outcome) {
	defer func() { // as over HTTP, a panic costs one query and not the node
		if cause := recover(); cause != nil {
			w.s.o.Logger.Error("dns: a query panicked", "panic", cause, "stack", string(debug.Stack()))
			w.r.start(dst, query, &w.q, w.r.limit, len(w.s.o.Forward) > 0)
			reply, what = w.r.finish(codeFailure), answered
		}
	}()
	w.patient, w.client.nonBlocking = patient, !patient
	w.request = traffic.Request{}
	if reply, what = w.dispatch(dst, query, from, limit); what != answered {
		reply = dst
	}
	return reply, what
}

func (w *worker) dispatch(dst, query []byte, from netip.Addr, limit int) ([]byte, outcome) {
	q, r := &w.q, &w.r
	code := q.parse(query)
	if code == codeNoAnswer {
		return nil, dropped
	}
	if limit == 0 {
		limit = datagram(q, from)
	}
	if len(w.aliases) == 0 { // the target of an alias has the limit of the client's own question
		w.maxAddresses = w.s.maxAddresses(limit)
	}
	r.start(dst, query, q, limit, len(w.s.o.Forward) > 0)
	if code != codeOK {
		return r.finish(code), answered
	}
	domain := w.s.domainOf(q)
	if domain == 0 {
		if len(w.s.o.Forward) == 0 {
			return r.finish(codeRefused), answered
		}
		if w.s.guests.serves(from) {
			return nil, foreign
		}
		r.explains = explainProhibited
		return r.finish(codeRefused), answered
	}
	if q.class != classINET && q.class != classANY {
		return r.finish(codeRefused), answered
	}
	r.domain = headerLength + q.offset(q.labels-domain)
	w.client.addr = from
	return w.own(q.between(q.labels-domain, q.labels), domain)
}

// own answers for a name below a domain of this server, which has so many labels.
func (w *worker) own(domain []byte, labels int) ([]byte, outcome) {
	datacenters := w.s.o.Datacenters()
	// Consul would take edgecache. for a domain of the Internet.
	passesOn := len(w.s.o.Consul) > 0 && string(domain) != "edgecache"
	t := w.q.target(labels, datacenters, passesOn)
	switch t.what {
	case apex:
		return w.apex(), answered
	case above:
		return w.none(codeOK), answered
	case ofServer:
		return w.server()
	case ofAddress:
		w.addresses(w.s.ttl, t.address)
		return w.finishOrNone(w.s.ttl), answered
	case ofService:
		return w.service(&t)
	case ofNode:
		return w.node(&t, datacenters.HasConsul(), passesOn)
	case ofConsul:
		return w.leaveToConsul(passesOn)
	case elsewhere:
		if !passesOn && !datacenters.Complete() {
			return w.failure(nil), answered
		}
		if passesOn || datacenters.HasConsul() {
			return w.leaveToConsul(passesOn)
		}
	}
	return w.none(codeNoName), answered
}

// leaveToConsul deals with a name that only Consul can know. To call it missing
// would keep clients from asking there.
func (w *worker) leaveToConsul(passesOn bool) ([]byte, outcome) {
	switch {
	case !passesOn:
		w.r.explains = explainNotSupported
	case w.screening() >= registry.ScreensInstances: // Consul would also name the instances that filters hide
		w.r.explains = explainProhibited
	default:
		return nil, passedOn
	}
	return w.r.finish(codeRefused), answered
}

// mustWait reports whether a lookup that asked no registry leaves the query to a
// patient worker. A partial answer has passed over a registry that may have the name.
func (w *worker) mustWait(a *registry.Answer, err error) bool {
	return err != nil || !w.lastResort && (a.Stale || a.Details&registry.DetailPartial != 0)
}

// failure answers that the node cannot know at the moment. err may be nil.
func (w *worker) failure(err error) []byte {
	w.r.explains = explainUnreachable
	if errors.Is(err, registry.ErrRegistryFailed) {
		w.r.explains = explainNetwork
	}
	return w.r.finish(codeFailure)
}

// datagram returns how long a reply over UDP may be. Programs on this machine get
// as much as they ask for: HAProxy takes a reply that is cut for all there is.
func datagram(q *question, to netip.Addr) int {
	if to.IsLoopback() {
		return min(q.size, nearSize)
	}
	return min(q.size, mostSize)
}

// apex answers a question about the domain itself.
func (w *worker) apex() []byte {
	r := &w.r
	switch w.q.kind {
	case typeSOA, typeANY:
		r.soa(w.s.ttl, w.s.serial)
		r.count(answers)
	case typeNS:
		data := r.record(r.domain, typeNS, w.s.ttl)
		r.data = append(r.data, "\x02ns"...)
		r.data = binary.BigEndian.AppendUint16(r.data, uint16(pointer|r.domain))
		r.end(data)
		r.count(answers)
	default:
		r.soa(w.s.ttl, w.s.serial)
		r.count(authority)
	}
	return r.finish(codeOK)
}

// server answers with the address at which the client reaches this server.
func (w *worker) server() ([]byte, outcome) {
	if !w.patient {
		return nil, later
	}
	at := w.s.bound
	if at.IsUnspecified() { // connecting sends nothing, and lets the kernel choose
		c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(w.client.addr, 53)))
		if err != nil {
			return w.failure(nil), answered
		}
		defer c.Close()
		at = addrOf(c.LocalAddr())
	}
	w.addresses(w.s.ttl, at)
	return w.finishOrNone(w.s.ttl), answered
}

// addresses writes those addresses that have the type of the question.
func (w *worker) addresses(ttl uint32, list ...netip.Addr) {
	for _, a := range list {
		if !w.wants(a) {
			continue
		}
		before := w.r.length()
		w.r.address(headerLength, a, ttl)
		if !w.r.keep(before) {
			return
		}
	}
}

// finishOrNone ends a reply about a name that exists, which may have no records.
func (w *worker) finishOrNone(ttl uint32) []byte {
	if w.r.length() == w.q.end && !w.r.truncated() {
		w.r.soa(ttl, w.s.serial)
		w.r.count(authority)
	}
	return w.r.finish(codeOK)
}

// finishRecords does the same for a reply that may be an alias.
func (w *worker) finishRecords(ttl uint32) ([]byte, outcome) {
	switch {
	case !w.r.alias || w.q.kind != typeA && w.q.kind != typeAAAA:
	case !w.patient:
		return nil, later
	case !w.follow():
		return w.failure(nil), answered
	}
	return w.finishOrNone(ttl), answered
}

// none answers that there is no such name, or no such record of a name, and for
// how long a client may remember that (RFC 2308).
func (w *worker) none(code int) []byte {
	w.r.soa(w.s.ttl, w.s.serial)
	w.r.count(authority)
	return w.r.finish(code)
}

func (w *worker) wants(a netip.Addr) bool {
	return w.q.kind == typeANY || w.q.kind == typeA && a.Is4() || w.q.kind == typeAAAA && !a.Is4()
}
