package adapter

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/calls"
)

// A transfer is a request of the guest, from http_send or http_start until its handle is
// closed. While it has a task under way, that owns the exchange.
type transfer struct {
	*exchange       // nil: no answer has come
	err       error // why none will come

	head    string
	body    []byte
	request *http.Request
	timeout time.Duration
	ctx     context.Context
	abort   context.CancelFunc
	pace    func()
	page    *pageRequest
	part    *reading // its own part of the call's; nil: the call shares no responses
	track   *track
	began   time.Time
	sent    time.Time

	started, loading *calls.Task
	loaded           *loadedBody
	raced            bool // a later request was answered first
	alarms           int  // of the call, when the request began
	dropped          bool
}

var errAborted = &httpError{guest.CodeTimeout, errors.New("the plugin has not waited for the answer")}

// newTransfer checks, counts and tapes the request in the arguments of http_send or http_start.
func (i *instance) newTransfer(function string, stack []uint64) (*transfer, error) {
	c := i.call
	if uint32(stack[1]) > maxHead || uint32(stack[3]) > maxSent {
		return nil, &httpError{guest.CodeTooLarge, fmt.Errorf("%s: at most 64 KiB of head and 1 MiB of body expected", function)}
	}
	if err := c.count(function); err != nil {
		return nil, err
	}
	t := &transfer{head: string(i.Bytes(stack[0], stack[1])), body: append([]byte(nil), i.Bytes(stack[2], stack[3])...), began: time.Now(), alarms: c.Alarms}
	if t.request, t.err = i.out.request(t.head, t.body); t.err != nil {
		i.answers.last = nil
		i.tellHTTP(t.head, t.began, nil, t.err)
		i.tape.answered(i.tape.asked(t.head, t.body, nil, t.err), nil, t.err)
		c.noteDenial(t.err)
		return nil, t.err
	}
	i.noteAsked(t)
	t.track = i.tape.asked(t.head, t.body, t.request, nil)
	t.timeout, t.pace = time.Duration(uint32(stack[4]))*time.Millisecond, c.turn()
	t.ctx, t.abort = context.WithCancel(c.ctx)
	if rd := c.reading; rd != nil {
		t.page, t.part = rd.note(t.request, t.body), &reading{pages: rd.pages, name: rd.name, mayShare: rd.mayShare, newest: rd.newest}
		if c.unsettled > 0 { // the page before this one may be as new as that
			t.part.newest = t.began
		}
	}
	c.unsettled++
	return t, nil
}

// respond gets the head of the answer. It touches nothing of the call, so any goroutine may run it.
func (i *instance) respond(t *transfer) {
	send := func() (*exchange, error) {
		t.pace()
		t.sent = time.Now()
		return i.out.send(i.address.track(t.ctx), t.request, t.timeout)
	}
	if t.part == nil {
		t.exchange, t.err = send()
		return
	}
	waiting, cancel := within(t.ctx, t.timeout)
	defer cancel()
	t.exchange, t.sent, t.err = t.part.send(waiting, t.page, max(leastReceived, i.room()), send)
	if _, coded := errors.AsType[*httpError](t.err); t.err != nil && !coded {
		t.err = i.out.failed(waiting, t.request, t.err)
	}
}

// start lets the answer come while the guest goes on.
func (i *instance) start(t *transfer) {
	c := i.call
	then := func() { i.settle(t) }
	if i.out.scripted() {
		i.respond(t)
		t.started = c.Poll(i.out.clock.delay(t), then)
		return
	}
	if c.lanes == nil {
		c.lanes = make(chan struct{}, maxOverlapping)
	}
	t.started = c.Go(func() {
		select {
		case c.lanes <- struct{}{}:
			i.respond(t)
			<-c.lanes
		case <-t.ctx.Done():
			t.sent, t.err = t.began, i.out.failed(t.ctx, t.request, t.ctx.Err())
		}
	}, then)
}

// settle notes how a request has ended.
func (i *instance) settle(t *transfer) {
	c, status := i.call, i.call.status
	if c.unsettled--; t.dropped {
		t.fail(errAborted)
	}
	if t.part != nil {
		c.reading.add(t.part, t.page, t.exchange)
	}
	c.noteRequest(t.sent, t.exchange, t.err)
	i.tellHTTP(t.head, t.sent, t.exchange, t.err)
	i.tape.answered(t.track, t.exchange, t.err)
	if lost := t.raced || t.dropped || t.alarms != c.Alarms; lost && t.track != nil {
		t.track.delay(time.Since(t.began), t.dropped)
	}
	if t.dropped {
		c.status = status // it is another request that has made the guest give up
		return
	}
	c.overtake(t.began)
	if t.err != nil {
		t.abort()
		return
	}
	t.limitScripted(t.timeout)
	t.room = i.room()
}

// overtake notes that the requests which began before a time are still under way.
func (c *call) overtake(before time.Time) {
	if c.unsettled == 0 {
		return
	}
	for _, t := range c.exchanges {
		t.raced = t.raced || t.started.Pending() && t.began.Before(before)
	}
}

// fail replaces the answer, if one has come, by an error.
func (t *transfer) fail(err error) {
	if t.exchange != nil {
		t.close()
	}
	t.exchange, t.err = nil, err
}

// drop ends a transfer, and closes its descriptor if it has one. A task that is under way does the rest.
func (i *instance) drop(t *transfer) {
	defer t.abort()
	if t.dropped = true; t.started.Pending() || t.loading.Pending() || t.exchange == nil {
		return
	}
	if t.loaded == nil {
		i.drain(t.exchange)
	} else {
		i.call.quota.Return(t.loaded.counted)
	}
	i.Descriptors.Close(t.fd)
	i.noteAnswered(t)
	t.close()
}

// overdue returns why a call has failed whose time has ended while it waited.
func (i *instance) overdue(c *call) error {
	for handle := range c.handles + 1 {
		if t := c.exchanges[handle]; t != nil && (t.started.Pending() || t.loading.Pending() || t.err != nil) {
			return &httpError{guest.CodeTimeout, i.out.failed(c.ctx, t.request, context.Cause(c.ctx))}
		}
	}
	return &httpError{guest.CodeTimeout, fmt.Errorf("its time is over: %w", context.Cause(c.ctx))}
}
