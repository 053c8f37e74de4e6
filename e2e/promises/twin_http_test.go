//go:build linux

package promises_test

import (
	"compress/gzip"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

const (
	twinResources = 40
	originTimeout = 6 * time.Second // of the mirror; well above slowness
)

var originFaults = []originFault{
	{name: "dead", link: relay.Dead},
	{name: "silent", link: relay.Hung},
	{name: "throttling", status: http.StatusTooManyRequests},
	{name: "overloaded", status: http.StatusServiceUnavailable},
	{name: "breaking off", cuts: true},
}

// matteringHeaders are those of a response that are compared.
var matteringHeaders = []string{"Cache-Control", "Content-Encoding", "Content-Range", "Content-Type", "Etag", "Location",
	"Retry-After", "Set-Cookie", "Www-Authenticate", "X-Version"}

// An httpTwin has a mirror in front of one of two equal origins.
type httpTwin struct {
	*twinRun
	direct, behind *twinOrigin
	fault          originFault
	recovering     bool
}

// A story is what happens to one resource. All stories run at once, and each ends at
// its first breach.
type story struct {
	*httpTwin
	resource
	number   int
	random   *rand.Rand
	editions []edition // the last is the current one
	gone     int       // how many of them are replaced by a write or withdrawn
	informed []*node   // which must know of that by now
	written  int       // the edition of the last write
	links    int       // how many it has followed that work only once
	ended    bool
}

func newHTTPTwin(r *twinRun, count int, draw func(random *rand.Rand, number int) resource) (h *httpTwin, stories []*story) {
	h = &httpTwin{twinRun: r}
	var resources []resource
	for i := range count {
		resources = append(resources, draw(r.random, i))
		stories = append(stories, &story{httpTwin: h, resource: resources[i], number: i, random: r.fork(), editions: []edition{{}}})
	}
	h.direct, h.behind = startTwinOrigin(r, resources), startTwinOrigin(r, resources)
	return h, stories
}

// startMirrors gives the members' mirrors these keys, of which address is needed.
func (h *httpTwin) startMirrors(settings object) {
	h.startNodes(func(n *node) object {
		mirror := object{"name": "r", "listen": n.mirror, "address": settings["address"]}
		if n.isLeaf() {
			return object{"mirrors": []object{mirror}}
		}
		mirror["type"] = "http"
		return object{"registries": []object{with(mirror, settings)}}
	})
}

func playHTTPTwin(r *twinRun) {
	h, stories := newHTTPTwin(r, twinResources, drawResource)
	h.startMirrors(object{"address": "http://" + h.behind.front.Address, "timeout": originTimeout.String()})
	all := func(do func(s *story)) { together(stories, do) }

	for _, f := range rounds(r, originFaults) {
		r.step("the origin works")
		all((*story).live)
		r.step("the origin is %s", f.name)
		h.suffer(f)
		all((*story).readEverywhere)
		r.step("the origin recovers")
		h.suffer(originFault{})
		r.rest(r.longestRecheck() + pace) // each URL has its own back-off, and the next reads may be of any
		h.recovering = true
		all((*story).readEverywhere)
		h.recovering = false
	}
	r.withoutAMember(func(n *node) { pick(r.random, stories...).write(n) }, func() { all((*story).live) })
	r.step("all nodes run")
	all((*story).readEverywhere)
	r.step("the run ends")
}

func (h *httpTwin) suffer(f originFault) {
	h.fault = f
	h.direct.suffer(f)
	h.behind.suffer(f)
	h.client.CloseIdleConnections() // a write would fail on one that the fault has ended
}

// live makes some operations while the origin works.
func (s *story) live() {
	steps := 6
	if s.slow() {
		steps = 2
	}
	for range steps {
		switch n := pick(s.random, s.running()...); s.random.IntN(12) {
		case 0:
			s.write(n)
		case 1:
			s.withdraw(n)
		case 2, 3:
			s.burst()
		case 10, 11:
			s.followLink(n)
		case 4, 5, 6:
			s.change(0)
			fallthrough
		default:
			s.ended = !s.read(n, s.drawRead())
		}
	}
}

// change makes a new edition at the origin, of which no node is told.
func (s *story) change(withdrawn int) {
	e := edition{len(s.editions), withdrawn}
	s.editions = append(s.editions, e)
	s.direct.set(s.number, e)
	s.behind.set(s.number, e)
}

func (s *story) drawHeader() map[string]string {
	header := map[string]string{"User-Agent": "twin"}
	add := func(name string, values ...string) {
		if value := pick(s.random, values...); value != "" && name != "" {
			header[name] = value
		}
	}
	add("Accept-Encoding", "", "gzip", "gzip, deflate, br", "identity")
	add("Accept", "", "", "*/*")
	add("X-Request-Id", "", "", word(s.random))
	add(s.by, "", "ann=1", "ann=1", "bea=2")
	return header
}

func (s *story) drawRead() twinRequest {
	q := twinRequest{method: http.MethodGet, target: s.target, header: s.drawHeader()}
	switch s.random.IntN(12) {
	case 0:
		q.method = http.MethodHead
	case 1, 2:
		q.header["Cache-Control"] = pick(s.random, "no-cache", "max-age=0")
	case 3:
		s.addRange(q)
	case 4, 5:
		if tag := s.answerAt(q, pick(s.random, s.editions...)).header["Etag"]; tag != "" {
			q.header[pick(s.random, "If-None-Match", "If-None-Match", "If-Match")] = tag
		}
	}
	return q
}

// addRange leaves tickets whole, because their numbers differ between the sides.
func (s *story) addRange(q twinRequest) {
	if !s.ticket {
		q.header["Range"] = pick(s.random, "bytes=0-9", "bytes=5-", "bytes=-4", "bytes=999999-", "bytes=99999999-")
	}
}

// followLink reads a URL that works only once, so a second request to the origin shows.
func (s *story) followLink(n *node) {
	s.links++
	q := twinRequest{method: http.MethodGet, target: fmt.Sprint(s.target, onceMark, s.links), header: s.drawHeader()}
	if s.random.IntN(2) == 0 {
		s.addRange(q)
	}
	s.ended = s.ended || !s.compare(func() twinPair {
		p := s.both(n, q)
		p.once, p.alike = true, func() []reply { return s.formsAt(q, s.editions[len(s.editions)-1]) }
		return p
	})
}

// answerAt returns what the origin would answer if an edition were the current one.
func (s *story) answerAt(q twinRequest, e edition) reply {
	a := essence(replyOf(s.respond(q.to(s.ctx, "origin"), e, 0).Result(), matteringHeaders...))
	if q.method == http.MethodHead {
		a.body = ""
	}
	if rest, found := strings.CutPrefix(a.body, ticketMark); found {
		a.body = "a ticket" + rest[ticketDigits:]
	}
	return a
}

// formsAt returns that answer, and those to the request without what a server may ignore.
func (s *story) formsAt(q twinRequest, e edition) []reply {
	requests := []twinRequest{q}
	for _, name := range []string{"Range", "If-None-Match", "Accept-Encoding"} {
		for _, q := range requests {
			if q.header[name] != "" {
				q.header = maps.Clone(q.header)
				delete(q.header, name)
				requests = append(requests, q)
			}
		}
	}
	var forms []reply
	for _, q := range requests {
		forms = append(forms, s.answerAt(q, e))
	}
	return forms
}

// heldAt returns what a node may make of its copies. In an outage, a request without Accept is one for */*.
func (s *story) heldAt(q twinRequest, e edition, outage bool) (forms []reply) {
	if !outage {
		return s.formsAt(q, e)
	}
	requests := []twinRequest{q}
	if other, acceptsAll := map[string]string{"": "*/*", "*/*": ""}[q.header["Accept"]]; acceptsAll {
		q.header = maps.Clone(q.header)
		q.header["Accept"] = other
		requests = append(requests, q)
	}
	for _, q := range requests {
		if forms = append(forms, s.formsAt(q, e)...); s.encoding != "" {
			forms = append(forms, s.unpackedAt(q, e))
		}
	}
	return forms
}

// unpackedAt returns what a node can make of a packed copy, if the origin cannot be asked
// for a client that takes no gzip.
func (s *story) unpackedAt(q twinRequest, e edition) reply {
	q.header = maps.Clone(q.header)
	delete(q.header, "Range")
	delete(q.header, "If-None-Match")
	q.header["Accept-Encoding"] = "gzip"
	a := s.answerAt(q, e)
	delete(a.header, "Content-Encoding")
	if tag := a.header["Etag"]; tag != "" {
		a.header["Etag"] = "W/" + tag
	}
	if in, err := gzip.NewReader(strings.NewReader(a.body)); err == nil { // HEAD has no body
		plain, _ := io.ReadAll(in) // the test has packed it
		a.body = string(plain)
	}
	return a
}

// essence leaves out what HTTP does not define for the answers to conditions and ranges.
func essence(a reply) reply {
	keeps := map[int]string{http.StatusNotModified: "Etag", http.StatusPreconditionFailed: "", http.StatusRequestedRangeNotSatisfiable: "Content-Range"}
	if kept, found := keeps[a.status]; found {
		a.body = ""
		maps.DeleteFunc(a.header, func(name, _ string) bool { return name != kept })
	}
	return a
}

// both sends a request to the one origin and, at the same time, through a node to the other.
func (s *story) both(n *node, q twinRequest) twinPair {
	p := twinPair{operation: fmt.Sprintf("%s, of %s", q, s.resource), node: n, outage: s.fault.name != ""}
	together([]func(){
		func() {
			p.direct = s.direct.redeem(s.exchange(q, s.direct.front.Address, "", limitFor(s.fault.link == relay.Hung), matteringHeaders...))
		},
		func() { p.got = s.behind.redeem(s.exchange(q, n.mirror, "", testkit.Patience, matteringHeaders...)) },
	}, func(send func()) { send() })
	p.direct, p.got = essence(p.direct), essence(p.got)
	return p
}

// read reports whether the story goes on.
func (s *story) read(n *node, q twinRequest) bool {
	return !s.ended && s.compare(func() twinPair {
		p := s.both(n, q)
		p.storable = s.policy == lastingPolicy && q.header["Cache-Control"] == ""
		p.alike = func() []reply { return s.formsAt(q, s.editions[len(s.editions)-1]) }
		p.earlier = func() (gone, held []reply) {
			for i, e := range s.editions {
				if i < s.written || i < s.gone && e.withdrawn == 0 { // a refusal removes no stored refusal
					gone = append(gone, s.formsAt(q, e)...)
				} else if s.shared() || e.withdrawn != 0 {
					held = append(held, s.heldAt(q, e, p.outage)...)
				}
			}
			return gone, held
		}
		_, broken := p.judge()
		p.underWay = s.recovering && (p.got.stale || p.got.failed()) || broken == staysGone && !slices.Contains(s.informed, n)
		return p
	})
}

// readAtOnce has each of the nodes asked by a client, all at the same time.
func (s *story) readAtOnce(nodes []*node, draw func() twinRequest) {
	var clients []func()
	goesOn := make([]bool, len(nodes))
	for i, n := range nodes {
		q := draw()
		clients = append(clients, func() { goesOn[i] = s.read(n, q) })
	}
	together(clients, func(ask func()) { ask() })
	s.ended = slices.Contains(goesOn, false)
}

func (s *story) readEverywhere() { s.readAtOnce(s.running(), s.drawRead) }

// burst sends one request from several clients.
func (s *story) burst() {
	q, nodes := s.drawRead(), make([]*node, 6)
	for i := range nodes {
		nodes[i] = pick(s.random, s.running()...)
	}
	s.readAtOnce(nodes, func() twinRequest { return q })
}

func (s *story) write(n *node) {
	s.send(n, twinRequest{pick(s.random, http.MethodPut, http.MethodPost, http.MethodPatch, http.MethodDelete), s.target, s.drawHeader(), word(s.random)})
}

// send makes a write, which may have a condition.
func (s *story) send(n *node, q twinRequest) {
	s.ended = s.ended || !s.compare(func() twinPair {
		p := s.both(n, q)
		p.once = true
		return p
	})
	if e := s.editions[len(s.editions)-1]; s.takes(q.to(s.ctx, "origin"), e) {
		s.editions = append(s.editions, e.after(q.method))
		s.written = len(s.editions) - 1
		s.gone, s.informed = s.written, append(s.members(), n)
	}
}

// withdraw lets the origin refuse a public resource that a node holds, and that node see it.
func (s *story) withdraw(n *node) {
	if public := s.shared() && !s.guarded && s.status == http.StatusOK; !public || s.slow() {
		return
	}
	q := twinRequest{method: http.MethodGet, target: s.target, header: map[string]string{"User-Agent": "twin", "Cache-Control": "no-cache"}}
	s.change(0)
	s.ended = !s.read(n, q)
	s.change(pick(s.random, http.StatusForbidden, http.StatusNotFound, http.StatusGone))
	s.ended = !s.read(n, q)
	s.gone, s.informed = len(s.editions)-1, nil
}
