package redis

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/redis/rueidis"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry/fetch"
	"github.com/edgecache/edgecache/registry/internal/inuse"
)

// A link has the client of a source. The client connects when it is made, so
// that happens at the first call, and again after a failure.
type link struct {
	open    func() (rueidis.Client, error)
	closing chan struct{} // closed by close
	names   outbound.Names

	mu      sync.Mutex // protects the fields below
	client  *sharedClient
	opening *opening // nil: nobody is opening a client
	closed  bool
	search  search
	running sync.WaitGroup
}

// A sharedClient is the client that all calls use, until a move or a failover replaces it.
type sharedClient struct {
	rueidis.Client
	calls        inuse.Calls
	moves        uint64 // of the servers' names, before it was made
	releaseNames func()
}

// Close ends the connections, and the calls under way.
func (c *sharedClient) Close() {
	c.Client.Close()
	c.releaseNames()
}

func (l *link) newClient() (*sharedClient, error) {
	moves := l.names.Moves(context.Background())
	client, err := l.open()
	if err != nil {
		return nil, err
	}
	c := &sharedClient{Client: client, moves: moves, releaseNames: func() {}}
	if client.Mode() != rueidis.ClientModeStandalone { // it goes on with the IP addresses that the servers tell
		c.releaseNames = l.names.Hold()
	}
	return c, nil
}

// An opening is one attempt to make a client. The fields count once done is
// closed.
type opening struct {
	done   chan struct{}
	client *sharedClient
	err    error
}

var errClosed = errors.New("the registry is closed")

// get returns the client for one call, which the caller must end with calls.End.
func (l *link) get(ctx context.Context) (*sharedClient, error) {
	for {
		l.followNames(ctx)
		c, err := l.current(ctx)
		if err != nil || c.calls.Begin() {
			return c, err
		}
	}
}

// current returns the client, and makes it if there is none. All callers share one
// attempt, and each waits for it until its own context ends.
func (l *link) current(ctx context.Context) (*sharedClient, error) {
	l.mu.Lock()
	if l.closed || l.client != nil {
		defer l.mu.Unlock()
		if l.closed {
			return nil, errClosed
		}
		return l.client, nil
	}
	o := l.opening
	if o == nil {
		o = &opening{done: make(chan struct{})}
		l.opening = o
		l.running.Go(func() { l.run(o) })
	}
	l.mu.Unlock()
	select {
	case <-o.done:
		return o.client, o.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// followNames makes the next call open another client if the name of a server has moved.
// It returns the number of moves.
func (l *link) followNames(ctx context.Context) uint64 {
	moves := l.names.Moves(ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	if old := l.client; old != nil && moves > old.moves && !l.closed {
		l.client = nil
		l.running.Go(func() { l.drain(old) })
	}
	return moves
}

// drain closes a client that was replaced, once the calls under way have ended.
func (l *link) drain(old *sharedClient) {
	select {
	case <-l.closing:
	case <-old.calls.Retire():
	}
	old.Close()
}

func (l *link) run(o *opening) {
	client, err := l.newClient()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil && l.closed {
		client.Close()
		client, err = nil, errClosed
	}
	o.client, o.err = client, err
	l.client, l.opening = client, nil
	close(o.done)
}

// drop closes a client that cannot be used any more, for example because the
// password has changed. The next call makes another one.
func (l *link) drop(client rueidis.Client) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.client == client {
		l.client = nil
		client.Close()
	}
}

// close closes the client, and waits for an attempt to make one.
func (l *link) close() {
	l.mu.Lock()
	if l.client != nil && !l.closed {
		l.client.Close()
	}
	if !l.closed {
		close(l.closing)
	}
	l.closed = true
	l.mu.Unlock()
	l.running.Wait()
}

// A search looks for a better server behind the same address.
type search struct {
	done     chan struct{} // of the try that is under way; nil: none is
	failures int           // in a row
	next     time.Time     // no try begins before this
}

// replace opens another client in the background, and takes it in place of old if better says
// so. Calls under way keep the old one. The channel is closed when the try has ended.
func (l *link) replace(old rueidis.Client, better func(rueidis.Client) bool) (done <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.search.done != nil {
		return l.search.done
	}
	ended := make(chan struct{})
	redirects := old.Mode() == rueidis.ClientModeCluster // its servers name the new master
	if redirects || l.closed || l.client != old || time.Now().Before(l.search.next) {
		close(ended)
		return ended
	}
	l.search.done = ended
	former := l.client
	l.running.Go(func() {
		next, err := l.newClient()
		replaced := l.endSearch(former, next, err == nil && better(next))
		close(ended)
		switch {
		case replaced:
			l.drain(former)
		case err == nil:
			next.Close()
		}
	})
	return ended
}

func (l *link) endSearch(old, next *sharedClient, better bool) (replaced bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if better && l.client == old && !l.closed {
		l.client, l.search = next, search{}
		return true
	}
	failures := l.search.failures + 1
	pause := retry.Backoff{Min: 50 * time.Millisecond, Max: pulse}.After(failures)
	l.search = search{failures: failures, next: time.Now().Add(pause)}
	return false
}

// uses reports whether calls get this client.
func (l *link) uses(client rueidis.Client) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.client == client
}

// How often the client looks whether other servers have become masters, and how
// often it pings a silent server. The client closes a connection after twice keepAlive
// without an answer, which must outlast a stall.
const (
	lookAround = 5 * time.Second
	keepAlive  = 5 * time.Second
)

// connect makes a client. A single address may be that of a server alone or of
// a member of a cluster, and the server knows which.
func (o *Options) connect(secure certs.Client, names *outbound.Names) (rueidis.Client, error) {
	co, err := o.client(secure, names)
	if err != nil {
		return nil, err
	}
	if len(co.InitAddress) == 1 && co.Sentinel.MasterSet == "" {
		alone := co
		alone.ForceSingleClient = true
		client, err := rueidis.NewClient(alone)
		if err == nil && !inCluster(client, o.Timeout) {
			return client, nil
		}
		if client != nil {
			client.Close()
		}
		if err != nil {
			return nil, err
		}
	}
	return rueidis.NewClient(co)
}

func inCluster(c rueidis.Client, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	info, _ := c.Do(ctx, c.B().Info().Section("cluster").Build()).ToString()
	return strings.Contains(info, "cluster_enabled:1")
}

// client returns the options of a client. It reads the files with passwords.
func (o *Options) client(secure certs.Client, names *outbound.Names) (co rueidis.ClientOption, err error) {
	addresses, err := o.addresses()
	if err != nil {
		return co, err
	}
	dialer := net.Dialer{Timeout: o.Timeout, KeepAlive: keepAlive}
	dial := func(ctx context.Context, to string, d *net.Dialer, config *tls.Config) (net.Conn, error) {
		if config != nil { // the client reconnects by itself, with the settings that it began with
			config = secure.Config()
		}
		return o.dial(ctx, names, to, d, config)
	}
	co = rueidis.ClientOption{
		Username: o.Username, SelectDB: o.Database, ClientName: "edgecache",
		Dialer: dialer, DialCtxFn: dial, ConnWriteTimeout: max(o.Timeout, keepAlive),
		ReadBufferEachConn: 64 << 10, WriteBufferEachConn: 64 << 10,
		ClientSetInfo: rueidis.DisableClientSetInfo,
		DisableCache:  true, // the cache of this program takes its place
		DisableRetry:  true, // the engine repeats calls
		// Otherwise a call might not end with its context.
		AlwaysPipelining: true,
		ClusterOption:    rueidis.ClusterOption{ShardsRefreshInterval: lookAround, MaxMovedRedirections: 5},
	}
	for _, a := range addresses {
		co.InitAddress = append(co.InitAddress, a.at)
	}
	if addresses[0].tls || o.TLS != (fetch.TLS{}) {
		co.TLSConfig = secure.Config()
	}
	if o.Sentinel.Master != "" {
		co.Sentinel = rueidis.SentinelOption{MasterSet: o.Sentinel.Master, Username: o.Sentinel.Username, ClientName: "edgecache",
			Dialer: dialer, TLSConfig: co.TLSConfig, TopologyRefreshInterval: lookAround}
		if co.Sentinel.Password, err = o.Sentinel.password().Get(); err != nil {
			return co, err
		}
	}
	co.Password, err = o.password().Get()
	return co, err
}

// dial connects to a server, or to a socket if the address is a path.
func (o *Options) dial(ctx context.Context, names *outbound.Names, to string, d *net.Dialer, secure *tls.Config) (conn net.Conn, err error) {
	if to[0] == '/' {
		secure = nil
		conn, err = d.DialContext(ctx, "unix", to)
	} else {
		conn, err = names.Dial(ctx, d, to)
	}
	if err != nil {
		return nil, err
	}
	most := passedBytes(int64(o.MaxBytes))
	if secure == nil {
		return newGuard(conn, most), nil
	}
	if secure.ServerName == "" {
		secure.ServerName, _, _ = net.SplitHostPort(to)
	}
	wrapped := tls.Client(conn, secure)
	if err := wrapped.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return newGuard(wrapped, most), nil
}

// probe returns nil if a server answers over a new connection, be it with the demand for a password.
func (s *Source) probe(ctx context.Context, at string) error {
	co, err := s.options.client(s.secure, &s.link.names)
	if err != nil {
		return err
	}
	conn, err := s.options.dial(ctx, &s.link.names, at, &co.Dialer, co.TLSConfig)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // that ends the read
	_, err = conn.Write([]byte("*1\r\n$4\r\nPING\r\n"))
	if err == nil {
		_, err = conn.Read(make([]byte, 256))
	}
	return err
}
