package http

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

const (
	maxReaders   = 1000 // rows in an answer
	maxLooks     = 16   // requests that look for readers at the same time
	defaultLook  = 2 * time.Second
	shortestLook = 10 * time.Millisecond
	longestLook  = 10 * time.Second
)

// readers know which clients read which services, except for those of the admin
// port. Nothing is written down about a lookup unless somebody asks at this moment.
type readers struct {
	looks atomic.Pointer[[]*look] // nil: nobody asks

	mu      sync.Mutex // protects the field below, and changes of looks
	waiting map[*waiter]struct{}
}

// A reading is what one client reads in one way.
type reading struct {
	address  netip.Addr
	token    string
	way      string // lookup, blocking, batch, watch, dns, or the name of a face
	registry string // "": the client has named none, and none has answered
	service  string
	prefix   bool // all services whose name begins with service
}

// A waiter is a client that waits for changes.
type waiter struct {
	reading // without registry and service, which are in to
	to      registry.Subscribe
}

// noteReading notes which service the client has looked up, if somebody asks.
func (c *call) noteReading() {
	if c.port.server.readers.looks.Load() != nil {
		c.noteReadings([]registry.Key{c.answered()})
	}
}

// answered returns the name that was looked up, with the registry that answered.
func (c *call) answered() registry.Key {
	from := c.query.Registry
	if rec := c.result.Record; rec != nil {
		from = rec.Key.Registry
	}
	return registry.Key{Registry: from, Name: c.query.Name}
}

// noteReadings does the same for the services of one request.
func (c *call) noteReadings(keys []registry.Key) {
	t := &c.port.server.readers
	if t.looks.Load() == nil || c.port == c.port.server.admin || c.waited {
		return
	}
	if connOf(c.ctx).repeats() {
		return // noted when the request came
	}
	r := c.reader()
	for _, k := range keys {
		t.note(r, k)
	}
}

// Read notes that a client of another server has looked up a service, if
// somebody asks. way names its protocol. The key may change after the call.
func (s *Server) Read(way string, client netip.Addr, service registry.Key) {
	if s.readers.looks.Load() != nil {
		s.readers.note(reading{address: client.Unmap().WithZone(""), way: way}, service)
	}
}

func (t *readers) note(r reading, service registry.Key) {
	looks := t.looks.Load()
	if looks == nil {
		return
	}
	r.registry, r.service = service.Registry, service.Name
	for _, l := range *looks {
		if l.wants(&r) {
			l.count(r)
		}
	}
}

// reader returns who reads, and in which way.
func (c *call) reader() reading {
	r := reading{address: c.ClientIP(), token: c.ClientToken(), way: classNames[c.class]}
	switch {
	case c.class == classFace:
		r.way = c.protocol
	case c.hasIndex:
		r.way = "blocking"
	}
	return r
}

// waits notes that the client waits for changes, until done is called.
func (c *call) waits(to registry.Subscribe) (done func()) {
	if to.Lists || c.port == c.port.server.admin {
		return func() {}
	}
	return c.port.server.readers.wait(&waiter{c.reader(), to})
}

func (t *readers) wait(w *waiter) (done func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.waiting == nil {
		t.waiting = map[*waiter]struct{}{}
	}
	t.waiting[w] = struct{}{}
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.waiting, w)
	}
}

// A look counts the readings that one request asks for. An empty field means
// any.
type look struct {
	service, registry, token string
	address                  netip.Addr

	full  atomic.Bool    // some readings are not in the tables
	parts [16]lookedPart // several, so that processors rarely wait for each other
}

type lookedPart struct {
	mu     sync.Mutex       // protects counts
	counts map[reading]*int // pointers, because an assignment would also replace the strings of the key
	_      [48]byte         // keeps the parts on different cache lines
}

func (l *look) wants(r *reading) bool {
	switch {
	case l.service != "" && l.service != r.service && !(r.prefix && strings.HasPrefix(l.service, r.service)):
	case l.registry != "" && r.registry != "" && l.registry != r.registry:
	case l.token != "" && l.token != r.token:
	case l.address.IsValid() && l.address != r.address:
	default:
		return true
	}
	return false
}

func (l *look) count(r reading) {
	p := &l.parts[rand.IntN(len(l.parts))]
	p.mu.Lock()
	defer p.mu.Unlock()
	n := p.counts[r]
	if n == nil {
		if len(p.counts) >= maxReaders {
			l.full.Store(true)
			return
		}
		n = new(int)
		// These strings are only valid during the request.
		r.registry, r.service = strings.Clone(r.registry), strings.Clone(r.service)
		p.counts[r] = n
	}
	*n++
}

// begin adds a look to those that lookups count for. It returns false if there
// are too many.
func (t *readers) begin(l *look) bool {
	for i := range l.parts {
		l.parts[i].counts = map[reading]*int{}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	var looks []*look
	if old := t.looks.Load(); old != nil {
		looks = slices.Clone(*old)
	}
	if len(looks) >= maxLooks {
		return false
	}
	looks = append(looks, l)
	t.looks.Store(&looks)
	return true
}

func (t *readers) end(l *look) {
	t.mu.Lock()
	defer t.mu.Unlock()
	looks := slices.DeleteFunc(slices.Clone(*t.looks.Load()), func(other *look) bool { return other == l })
	if len(looks) == 0 {
		t.looks.Store(nil)
		return
	}
	t.looks.Store(&looks)
}

// A readerRow is one row of the answer to GET /v1/readers. It has either a
// service or a prefix.
type readerRow struct {
	Address   string  `json:"address"`
	Token     string  `json:"token,omitempty"`
	Way       string  `json:"way"`
	Registry  string  `json:"registry,omitempty"`
	Service   string  `json:"service,omitempty"`
	Prefix    *string `json:"prefix,omitempty"`
	PerSecond float64 `json:"per_second"`
	Waiting   int     `json:"waiting"`
}

// rows returns what was counted in this time, and who waits now. The most
// active readers come first. complete is false if some are missing.
func (t *readers) rows(l *look, elapsed time.Duration) (rows []readerRow, complete bool) {
	byReading := map[reading]*readerRow{}
	row := func(r reading) *readerRow {
		if byReading[r] == nil {
			if len(byReading) >= len(l.parts)*maxReaders {
				l.full.Store(true)
				return &readerRow{}
			}
			byReading[r] = newReaderRow(r)
		}
		return byReading[r]
	}
	for i := range l.parts {
		p := &l.parts[i]
		p.mu.Lock()
		for r, n := range p.counts {
			row(r).PerSecond += float64(*n) / elapsed.Seconds()
		}
		p.mu.Unlock()
	}
	t.mu.Lock()
	waiting := slices.Collect(maps.Keys(t.waiting))
	t.mu.Unlock()
	for _, w := range waiting {
		for r := range w.readings {
			if l.wants(&r) {
				row(r).Waiting++
			}
		}
	}
	rows = make([]readerRow, 0, len(byReading))
	for _, r := range byReading {
		r.PerSecond = math.Round(r.PerSecond*100) / 100
		rows = append(rows, *r)
	}
	slices.SortFunc(rows, func(a, b readerRow) int {
		return cmp.Or(cmp.Compare(b.PerSecond, a.PerSecond), cmp.Compare(b.Waiting, a.Waiting), cmp.Compare(a.Service, b.Service),
			cmp.Compare(a.Address, b.Address), cmp.Compare(a.Token, b.Token), cmp.Compare(a.Way, b.Way), cmp.Compare(a.Registry, b.Registry))
	})
	return rows[:min(len(rows), maxReaders)], len(rows) <= maxReaders && !l.full.Load()
}

// readings yields each name that a client waits for, and its prefix.
func (w *waiter) readings(yield func(reading) bool) {
	r := w.reading
	r.registry = w.to.Registry
	for _, r.service = range w.to.Names {
		if !yield(r) {
			return
		}
	}
	if w.to.Prefix != nil {
		r.service, r.prefix = *w.to.Prefix, true
		yield(r)
	}
}

func newReaderRow(r reading) *readerRow {
	row := &readerRow{Address: r.address.String(), Token: r.token, Way: r.way, Registry: r.registry}
	if r.prefix {
		row.Prefix = &r.service
	} else {
		row.Service = r.service
	}
	return row
}

var readersParameters = parameterSet{once: []string{"service", "registry", "address", "token", "for"}}

// readLook reads the parameters. The strings of the look stay valid after the
// call.
func (s *Server) readLook(c *call) (l *look, wait time.Duration, err error) {
	if err := c.parse(&readersParameters); err != nil {
		return nil, 0, err
	}
	l, wait = &look{}, defaultLook
	for _, p := range c.params {
		switch value := strings.Clone(p.value); p.key {
		case "service":
			l.service, err = value, registry.CheckName(value)
		case "registry":
			if l.registry = value; !slices.Contains(s.deps.RegistryNames(), value) {
				err = errors.New(unknownRegistry(value, s.deps.RegistryNames()))
			}
		case "token":
			l.token = value
		case "address":
			if l.address, err = netip.ParseAddr(value); err != nil {
				err = fmt.Errorf("%q: an IP address expected", value)
			}
			l.address = l.address.Unmap()
		case "for":
			if wait, err = time.ParseDuration(value); err != nil || wait < shortestLook || wait > longestLook {
				err = fmt.Errorf("%q: a duration from %s to %s expected, as in 2s", value, shortestLook, longestLook)
			}
		}
		if err != nil {
			return nil, 0, problem.BadRequest(p.key, "%s: %v", p.key, err)
		}
	}
	if l.service == "" && l.token == "" && !l.address.IsValid() {
		return nil, 0, problem.BadRequest("service", "whose readers? give service=, or address= or token= of a client")
	}
	return l, wait, nil
}

// listReaders answers GET /v1/readers. It takes as long as the lookups are
// counted.
func (s *Server) listReaders(c *call) error {
	l, wait, err := s.readLook(c)
	if err != nil {
		return err
	}
	if !s.readers.begin(l) {
		return problem.RateLimited.Because("%d requests already look for readers, no more can; retry in a few seconds", maxLooks)
	}
	start := time.Now()
	err = c.whileAllowed(func(ctx context.Context) error {
		s.settle(ctx, wait)
		return nil
	})
	s.readers.end(l)
	if err != nil {
		return err
	}
	elapsed := time.Since(start)
	rows, complete := s.readers.rows(l, elapsed)
	return writeJSON(c, fasthttp.StatusOK, struct {
		Readers   []readerRow `json:"readers"`
		Complete  bool        `json:"complete"`
		ElapsedMS int64       `json:"elapsed_ms"`
	}{rows, complete, elapsed.Milliseconds()})
}
