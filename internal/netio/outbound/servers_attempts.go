package outbound

import (
	"cmp"
	"context"
	"sync"
	"time"
)

// An attempt is what one server did with a read.
type attempt struct {
	server *Server
	took   time.Duration
	resp   *Reply
	err    error
}

func (a attempt) answers() bool { return a.err == nil && !isUnavailable(a.resp.StatusCode) }

// attempts are the requests of one [Route.Read].
type attempts struct {
	Route
	hold, patience time.Duration
	send           SendTo

	ended   chan attempt
	cancels map[*Server]context.CancelFunc // of those that are under way
	result  attempt
	decided sync.WaitGroup // the result is there
}

// begin makes the first attempt on the caller's goroutine, because nearly all reads need no other.
// Only if that fails or lasts does [attempts.supervise] run.
func (as *attempts) begin(ctx context.Context, first *Server) (*Reply, error) {
	own, cancel := context.WithCancel(ctx)
	asked := as.servers.now()
	as.ended = make(chan attempt, 1)
	as.decided.Add(1)
	supervise := func() {
		defer as.decided.Done()
		as.cancels = map[*Server]context.CancelFunc{first: cancel}
		as.result.resp, as.result.err = as.supervise(ctx, first, asked)
	}
	ended := as.meter(first)
	late := time.AfterFunc(as.hedgeIn(first, asked, as.hold+as.patience), supervise)
	a := as.ask(own, first, ended)
	alone := late.Stop()
	if alone && a.answers() {
		as.order.ended(first, nil)
		as.order.use(first)
		return a.resp, nil
	}
	if as.ended <- a; alone {
		supervise()
	}
	as.decided.Wait()
	return as.result.resp, as.result.err
}

func (as *attempts) ask(ctx context.Context, server *Server, ended func(error)) attempt {
	began := time.Now()
	resp, err := as.send(WithDials(ctx), server)
	ended(err)
	return attempt{server, time.Since(began), resp, err}
}

// supervise waits for the attempts, and starts further ones. last is the server that was asked last, at the given time.
func (as *attempts) supervise(ctx context.Context, last *Server, asked time.Duration) (*Reply, error) {
	defer as.abandon()
	var unavailable *Reply
	var failed, none error
	for len(as.cancels) > 0 {
		switch a, ended := as.await(last, asked); {
		case !ended:
		case a.answers():
			closeBody(unavailable)
			as.order.use(a.server)
			return a.resp, nil
		case a.err != nil:
			as.blame(ctx, a.server, a.took-as.hold)
			failed = after(a.err, failed)
		default:
			closeBody(unavailable)
			unavailable = a.resp
		}
		if last = nil; ctx.Err() == nil {
			last, none = as.start(ctx)
		}
		if last != nil {
			asked = as.servers.now()
		}
	}
	if unavailable != nil {
		return unavailable, nil
	}
	return nil, cmp.Or(failed, none)
}

// start asks the next server, or returns why there is none.
func (as *attempts) start(ctx context.Context) (*Server, error) {
	server, err := as.order.next()
	if err != nil {
		return nil, err
	}
	ctx, as.cancels[server] = context.WithCancel(ctx)
	ended := as.meter(server)
	go func() { as.ended <- as.ask(ctx, server, ended) }()
	return server, nil
}

// await is next, until it is time to ask a further server. last is nil if there was none the last time.
func (as *attempts) await(last *Server, asked time.Duration) (a attempt, ended bool) {
	patience := as.hold + as.patience
	switch left := asked + patience - as.servers.now(); {
	case last == nil && as.prompt && left > 0: // a service may have a further instance by then
		return as.next(time.After(left))
	case last == nil:
		return as.next(nil)
	}
	for !ended {
		pause := as.hedgeIn(last, asked, patience)
		if pause == 0 && len(as.ended) == 0 {
			break
		}
		a, ended = as.next(time.After(pause))
	}
	return a, ended
}

// next waits for an attempt to end. Its context lives on, for the body of the response.
func (as *attempts) next(timeout <-chan time.Time) (a attempt, ended bool) {
	select {
	case a = <-as.ended:
		delete(as.cancels, a.server)
		as.order.ended(a.server, a.err)
		return a, true
	case <-timeout:
		return a, false
	}
}

func (as *attempts) abandon() {
	for _, cancel := range as.cancels {
		cancel()
	}
	for len(as.cancels) > 0 {
		a, _ := as.next(nil)
		closeBody(a.resp)
	}
}

func closeBody(resp *Reply) {
	if resp != nil {
		resp.Body().Close()
	}
}
