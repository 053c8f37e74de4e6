package nacos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

const (
	// beat is the time between two signs of life that a link asks for, as the Java
	// client does. Nacos may take twice as long for one.
	beat = 5 * time.Second

	// longestWait is how long a client waits for this node to reach Nacos. It then tries
	// the next of its addresses, because another node may reach Nacos.
	longestWait = 20 * time.Second

	registerPause = 5 * time.Millisecond // between two questions whether Nacos knows the connection
)

// A link is the connection to Nacos of one client. Nacos ties ephemeral instances and
// listeners for configurations to it, so it ends with its client, and the reverse.
type link struct {
	to      *Upstream
	channel *grpc.ClientConn
	ctx     context.Context // ends with the link
	cancel  context.CancelFunc
	untie   func() bool // lets it outlast its client

	host string // of the server
	move uint64 // the last one of its name, when the link was opened

	subscriber atomic.Pointer[call] // the latest subscription that Nacos has got

	sending sync.Mutex // protects the stream's sending side
	stream  grpc.ClientStream

	registering sync.Mutex             // protects registered
	registered  map[subject][]hostPort // what Nacos ties to the link
}

var errSilent = errors.New("it does not answer")

// linkTo returns the client's link, and opens it if there is none. A connection has only
// one attempt, which outlasts the request. After a failure the client has to connect anew,
// because it repeats its registrations only then.
func (cl *client) linkTo(ctx context.Context, u *Upstream) (*link, error) {
	cl.linking.Do(func() { cl.server.links.Go(func() { cl.runLink(u) }) })
	select {
	case <-cl.linked:
	case <-ctx.Done():
		return nil, errSilent
	}
	if l := cl.link.Load(); l != nil {
		return l, l.ctx.Err()
	}
	return nil, cl.unlinked
}

func (cl *client) runLink(u *Upstream) {
	l, err := cl.openAny(u, !u.silent.Load())
	cl.link.Store(l)
	cl.unlinked = err
	close(cl.linked)
	if err != nil {
		cl.awaitNacos()
	} else {
		cl.keep(l)
	}
}

// awaitNacos makes a client without a link connect anew, as soon as Nacos answers.
func (cl *client) awaitNacos() {
	defer cl.reconnect()
	ctx, cancel := context.WithTimeout(cl.ctx, longestWait)
	defer cancel()
	pause := retry.Backoff{Min: 250 * time.Millisecond, Max: 2 * time.Second, Jitter: 0.25}
	for failures := 1; retry.Sleep(ctx, pause.After(failures)) == nil; failures++ {
		u := cl.server.places.Load().Proxy
		if u == nil {
			return
		}
		if l, err := cl.openAny(u, true); err == nil {
			l.close()
			return
		}
	}
}

// openAny opens a link to the first server that accepts it. A quick round gets past a server that hangs.
// If it is patient, a second round allows for servers that are all slow.
func (cl *client) openAny(u *Upstream, patient bool) (l *link, err error) {
	servers := outbound.NewServers(len(u.Servers)) // of its own, so that the clients are spread over the servers
	servers.Use(int(cl.server.turn.Add(1) % uint32(len(u.Servers))))
	round := func(limit time.Duration) (timedOut bool) {
		ctx, cancel := context.WithTimeout(cl.ctx, limit)
		defer cancel()
		servers.Try(ctx, func(share context.Context, at int) bool {
			l, err = cl.openLink(share, u, u.Servers[at])
			timedOut = timedOut || share.Err() != nil
			return err == nil
		})
		return err != nil && timedOut
	}
	silent := patient && len(u.Servers) == 1 || round(u.timeout)
	if silent && patient {
		silent = round(silentAfter * u.timeout * time.Duration(len(u.Servers)))
	}
	if cl.ctx.Err() == nil {
		u.shared.ReportPing(err)
		if err == nil && u.shared.Connected != nil {
			u.shared.Connected()
		}
		if u.silent.Store(silent); err != nil {
			u.failed.Store(time.Now().UnixNano())
		}
	}
	return l, err
}

// openLink introduces the client to a server as it has introduced itself. ctx limits
// only the opening.
func (cl *client) openLink(ctx context.Context, u *Upstream, to Address) (*link, error) {
	secure := insecure.NewCredentials()
	if to.TLS {
		secure = credentials.NewTLS(u.TLS.Config())
	}
	channel, err := grpc.NewClient("passthrough:///"+to.GRPC, grpc.WithTransportCredentials(secure),
		grpc.WithContextDialer(u.web.Names().GRPCDialer(to.GRPC)),
		grpc.WithDefaultCallOptions(grpc.ForceCodec(rpc.Codec{}), grpc.MaxCallRecvMsgSize(mostMessage)))
	if err != nil {
		return nil, err
	}
	l := &link{to: u, channel: channel, registered: map[subject][]hostPort{}}
	l.ctx, l.cancel = context.WithCancel(context.WithoutCancel(cl.ctx))
	l.untie = context.AfterFunc(cl.ctx, l.cancel)
	stop := context.AfterFunc(ctx, l.cancel)
	err = l.introduce(forNacos(cl.setup.Load(), ""))
	if !stop() {
		err = context.DeadlineExceeded
	}
	if err != nil {
		l.close()
		return nil, fmt.Errorf("%s: %s", to.GRPC, status.Convert(err).Message())
	}
	l.host, _, _ = net.SplitHostPort(to.GRPC)
	l.move = u.web.Names().LastMove(ctx, l.host)
	return l, nil
}

func (l *link) introduce(setup *rpc.Payload) (err error) {
	if l.stream, err = l.channel.NewStream(l.ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, rpc.MethodStream); err != nil {
		return err
	}
	l.send(setup)
	for {
		err := l.check(l.ctx, "HealthCheckRequest")
		if r, ok := errors.AsType[*refusal](err); !ok || r.code != codeUnregistered {
			return err
		}
		if err := retry.Sleep(l.ctx, registerPause); err != nil { // the server reads the stream beside other requests
			return err
		}
	}
}

func (l *link) ask(ctx context.Context, p *rpc.Payload) (*rpc.Payload, error) {
	a := &rpc.Payload{}
	return a, l.channel.Invoke(ctx, rpc.MethodRequest, p, a)
}

// check sends a request without fields, and returns an error unless it succeeds.
func (l *link) check(ctx context.Context, kind string) error {
	a, err := l.ask(ctx, payload(kind, fields{}))
	if err != nil {
		return err
	}
	if code := codeOf(a); code != codeSuccess {
		return refuse(code, "the answer to a %s has the code %d", kind, code)
	}
	return nil
}

// codeOf returns codeSuccess, or the code of what an answer says is wrong.
func codeOf(a *rpc.Payload) int {
	var said struct{ ResultCode, ErrorCode int }
	switch err := json.Unmarshal(a.Body, &said); {
	case err == nil && said.ResultCode == codeSuccess:
		return codeSuccess
	case said.ErrorCode == 0 || said.ErrorCode == codeSuccess:
		return codeFailure
	}
	return said.ErrorCode
}

// send sends a message on the stream. If that fails, so does the receiving side.
func (l *link) send(p *rpc.Payload) {
	l.sending.Lock()
	defer l.sending.Unlock()
	_ = l.stream.SendMsg(p)
}

func (l *link) close() {
	l.untie()
	l.cancel()
	_ = l.channel.Close() // it ends all calls
}

// hasMoved reports whether the name of the server has left an address since the link was opened.
func (l *link) hasMoved() bool { return l.to.web.Names().LastMove(l.ctx, l.host) > l.move }

// accept confirms the push of a service, because the node cannot tell the client's confirmation from those of
// its own pushes. It returns false if a new filter forbids the subscription.
func (l *link) accept(push *rpc.Payload) bool {
	var q struct{ RequestID string }
	_ = json.Unmarshal(push.Body, &q) // without its ID, Nacos repeats the push
	l.send(success("NotifySubscriberResponse", fields{"requestId": q.RequestID}))
	c := l.subscriber.Load()
	return c == nil || c.seesAll()
}

// keep runs a link. When that ends, Nacos has forgotten the client, which then has to
// connect anew: only that makes it register and listen again.
func (cl *client) keep(l *link) {
	var relaying sync.WaitGroup
	relaying.Go(func() {
		defer l.cancel()
		for {
			p := &rpc.Payload{}
			if l.stream.RecvMsg(p) != nil || p.Kind == "ConnectResetRequest" { // which names a server of Nacos, and no node
				return
			}
			if p.Kind == "NotifySubscriberRequest" && !l.accept(p) {
				return
			}
			if p.Kind != "SetupAckRequest" {
				cl.send(p)
			}
		}
	})
	for retry.Sleep(l.ctx, beat) == nil && !l.hasMoved() {
		ctx, cancel := context.WithTimeout(l.ctx, 2*beat)
		if err := l.check(ctx, "HealthCheckRequest"); err != nil {
			l.to.shared.ReportPing(err)
			l.cancel()
		}
		cancel()
	}
	l.close()
	cl.reconnect()
	relaying.Wait()
}
