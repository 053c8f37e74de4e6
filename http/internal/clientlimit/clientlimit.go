// Package clientlimit limits the connections and the request rate of each client
// of a port.
package clientlimit

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

// A Client is one IPv4 address, or one IPv6 network (/64), with what it uses.
type Client struct {
	key     netip.Addr
	limiter atomic.Pointer[rate.Limiter] // allows the requests of one second at once
	conns   int                          // protected by Table.mu
}

// A Table has the clients that have a connection, or had one lately.
type Table struct {
	mu   sync.Mutex // protects the fields below and Client.conns
	byIP map[netip.Addr]*Client
	rate int // how many requests a second each client may make; 0: any number
}

// maxClients bounds how many addresses without a connection are remembered.
const maxClients = 100_000

// clientKey returns the address or network to which limits apply.
func clientKey(a netip.Addr) netip.Addr {
	if a.Is6() {
		if p, err := a.Prefix(64); err == nil {
			return p.Addr()
		}
	}
	return a
}

// NewTable returns a table whose clients may each make so many requests a second.
// 0 means any number.
func NewTable(perSecond int) *Table {
	return &Table{byIP: map[netip.Addr]*Client{}, rate: perSecond}
}

// Connect counts a connection of an address. It returns nil if the address
// would have more than most. If most is 0, there is no limit.
func (t *Table) Connect(a netip.Addr, most int) *Client {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.getLocked(a)
	if most > 0 && c.conns >= most {
		return nil
	}
	c.conns++
	return c
}

// Disconnect takes back a connection that Connect has counted.
func (t *Table) Disconnect(c *Client) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c.conns--
	if c.conns == 0 && (t.rate == 0 || len(t.byIP) > maxClients) {
		delete(t.byIP, c.key)
	}
}

// Allow counts a request, and reports whether the client's rate allows it.
func (c *Client) Allow() bool { return c.limiter.Load().Allow() }

// Charge takes n requests off the client's rate, for a request that asks for
// more than one thing. If the client does not have that many left, its next
// requests are refused until it does.
func (c *Client) Charge(n int) {
	limiter := c.limiter.Load()
	for now := time.Now(); n > 0; n -= limiter.Burst() {
		limiter.ReserveN(now, min(n, limiter.Burst()))
	}
}

// setRate takes a new limiter, because a changed one would lack the requests of the first second.
func (c *Client) setRate(perSecond int) {
	c.limiter.Store(rate.NewLimiter(limitOf(perSecond), max(perSecond, 1)))
}

// Get returns the client for an address that a trusted proxy has named.
func (t *Table) Get(a netip.Addr) *Client {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.getLocked(a)
}

func (t *Table) getLocked(a netip.Addr) *Client {
	key := clientKey(a)
	c := t.byIP[key]
	if c == nil {
		if len(t.byIP) > maxClients {
			t.sweepLocked(time.Now())
		}
		c = &Client{key: key}
		c.setRate(t.rate)
		t.byIP[key] = c
	}
	return c
}

func limitOf(perSecond int) rate.Limit {
	if perSecond <= 0 {
		return rate.Inf
	}
	return rate.Limit(perSecond)
}

// SetRate changes the limit of all clients.
func (t *Table) SetRate(perSecond int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.rate == perSecond {
		return
	}
	t.rate = perSecond
	for _, c := range t.byIP {
		c.setRate(perSecond)
	}
}

// Sweep forgets the addresses that have no connection and have not used their
// rate lately.
func (t *Table) Sweep(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sweepLocked(now)
}

func (t *Table) sweepLocked(now time.Time) {
	for key, c := range t.byIP {
		if c.conns == 0 && (t.rate == 0 || c.limiter.Load().TokensAt(now) >= float64(t.rate)) {
			delete(t.byIP, key)
		}
	}
}
