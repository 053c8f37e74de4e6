package upstream

import (
	"net/http"
	"sync/atomic"
	"time"
)

// A headTimeout is how long all transports of a source wait for the head of a response. A leaf learns it
// from its parent while they are in use.
type headTimeout struct{ ns atomic.Int64 }

func (t *headTimeout) get() time.Duration  { return time.Duration(t.ns.Load()) }
func (t *headTimeout) set(d time.Duration) { t.ns.Store(int64(d)) }

// pool returns a transport that follows t.
func (t *headTimeout) pool(open func(timeout time.Duration) idleCloser) *timedPool {
	p, timeout := &timedPool{timeout: t, open: open}, t.get()
	p.current.Store(&openedPool{open(timeout), timeout})
	return p
}

// An idleCloser is a transport that keeps connections.
type idleCloser interface {
	http.RoundTripper
	CloseIdleConnections()
}

// A timedPool replaces its connections when the timeout changes, because net/http allows no change of a
// transport in use, and each socket has the timeout too. Requests under way keep the former one.
type timedPool struct {
	timeout *headTimeout
	open    func(timeout time.Duration) idleCloser
	current atomic.Pointer[openedPool]
}

type openedPool struct {
	idleCloser
	timeout time.Duration
}

// RoundTrip implements [http.RoundTripper].
func (p *timedPool) RoundTrip(req *http.Request) (*http.Response, error) {
	return p.now().RoundTrip(req)
}

// now returns the connections that have the present timeout.
func (p *timedPool) now() idleCloser {
	was, timeout := p.current.Load(), p.timeout.get()
	if was.timeout != timeout && p.current.CompareAndSwap(was, &openedPool{p.open(timeout), timeout}) {
		was.CloseIdleConnections()
	}
	return p.current.Load().idleCloser
}

// CloseIdleConnections closes those that are not in use.
func (p *timedPool) CloseIdleConnections() { p.current.Load().CloseIdleConnections() }
