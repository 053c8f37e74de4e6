package adapter

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http/httptrace"
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/guest"
)

// A dialer goes on to the next address of a host only if a connection fails. A server that
// hangs still accepts connections, and a guest cannot choose another address. So the host
// notes where a call has timed out, and connects to the other addresses first.

// mostSilent bounds the addresses that are noted.
const mostSilent = 256

var errWasSilent = errors.New("it has left a call unanswered")

// silentAddresses is safe for concurrent use.
type silentAddresses struct {
	mu  sync.Mutex
	all map[string]bool
}

func (s *silentAddresses) note(address string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil || len(s.all) == mostSilent {
		s.all = map[string]bool{}
	}
	s.all[address] = true
}

// dial connects to an address of a host that was not silent. If there is none, those that
// were get another chance.
func (s *silentAddresses) dial(ctx context.Context, o outbound.TransportOptions, host string) (net.Conn, error) {
	var skipped []string // s.mu protects it, because addresses of two families are tried side by side
	choosy := o
	choosy.Admit = func(host, address string) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.all[address] {
			skipped = append(skipped, address)
			return errWasSilent
		}
		return o.Admit(host, address)
	}
	conn, err := outbound.Dial(ctx, choosy, host)
	s.mu.Lock()
	again := err != nil && len(skipped) > 0 && ctx.Err() == nil
	if again {
		for _, address := range skipped {
			delete(s.all, address)
		}
	}
	s.mu.Unlock()
	if again {
		return outbound.Dial(ctx, o, host)
	}
	return conn, err
}

// A lastAddress is the one that an instance has last connected to, or sent a request to.
type lastAddress struct{ atomic.Pointer[string] }

// track returns a context whose connections and requests set the address.
func (l *lastAddress) track(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		ConnectStart: func(_, address string) { l.Store(&address) },
		GotConn:      func(got httptrace.GotConnInfo) { l.Store(new(got.Conn.RemoteAddr().String())) },
	})
}

// noteSilence notes that a call of the instance has timed out. If the host has ended the
// call, with err, the guest could not say for whom it was waiting.
func (i *instance) noteSilence(c *call, err error) {
	address := i.address.Load()
	if address == nil {
		return
	}
	i.out.silent.note(*address)
	i.out.closeIdle() // they may lead to the same server
	if f, ended := errors.AsType[*guest.Failure](err); ended && c.touched {
		f.Err = fmt.Errorf("%w; it was connected to %s", f.Err, *address)
	}
}
