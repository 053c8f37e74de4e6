package adapter

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tetratelabs/wazero/api"
	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

const (
	streamSilence = 90 * time.Second      // how long a stream may go without a commit that follows a word of the registry
	idleCommit    = 10 * time.Millisecond // the pause after a commit that says nothing

	// A stream gets its fuel back with each commit, so its pace bounds what it costs.
	// The host's work for a commit is charged as if the guest had done it.
	streamFuel  = 250_000_000 // a second
	streamBurst = 2_000_000_000
	commitFuel  = 100_000 // for a commit, and for each of its events
	emittedFuel = 20      // for each byte of them
)

var (
	errSilent     = fmt.Errorf("for %s it has made no commit, or heard nothing from the registry", streamSilence)
	errIncomplete = fmt.Errorf("after %s it has not said that it has reported all names: Complete, or commit(1), expected", streamSilence)
)

// A stream is one call of ec_watch.
type stream struct {
	*watch
	ctx     context.Context // of the watch; that of the call also ends with the silence
	call    *call
	silence *time.Timer
	due     time.Time // when silence fires
	pace    *rate.Limiter
	moves   uint64 // of the host names, at the start

	heard   time.Time // when the registry had last spoken at the last commit, or the start
	renewed time.Time // the value of heard when due was last moved
	behind  bool      // the guest had to wait, so what it reads now may have come long ago
}

// stream follows the registry until that fails.
func (w *watch) stream(ctx context.Context) error {
	for {
		if err := w.prepare(ctx); err != nil {
			return err
		}
		switch err := w.follow(ctx); {
		case errors.Is(err, errStillWaiting):
			w.startOver()
		case errors.Is(err, outbound.ErrMoved): // the next call reports all names, so no change is lost
			w.cursor = nil
			w.replace(nil)
		default:
			return err
		}
	}
}

// follow calls ec_watch, and returns why that ended.
func (w *watch) follow(ctx context.Context) error {
	calling, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	i, now := w.instance, time.Now()
	s := &stream{watch: w, ctx: ctx, heard: now, renewed: now, due: now.Add(streamSilence), pace: rate.NewLimiter(streamFuel, streamBurst)}
	s.moves = i.out.names.Moves(ctx)
	s.silence = time.AfterFunc(streamSilence, func() { cancel(errSilent) })
	defer s.silence.Stop()
	c := &call{ctx: calling, polls: true, most: maxPolled, commit: s.commit, due: &s.due, beat: w.adapter.options.Poll}
	s.call = c
	i.Program.Stats.Calls.Add()
	i.gen.called.Store(true)
	code, err := i.do(i.watch, c)
	if errors.Is(c.fault, outbound.ErrMoved) {
		return c.fault
	}
	i.reviewAnswers(c, code, err)
	silent := errors.Is(context.Cause(calling), errSilent) || errors.Is(c.fault, errSilent)
	switch {
	case silent && c.blocked && !c.lists(w.cursor == nil):
		return errStillWaiting
	case silent && !c.heard.IsZero() && c.lists(w.cursor == nil):
		return guest.Fail("deadline", errIncomplete)
	case silent:
		return c.diagnose(guest.Fail("deadline", errSilent))
	}
	return c.diagnose(c.ended(c.Said, code, err))
}

// ended returns why a call of ec_watch has returned.
func (c *call) ended(said string, code int32, err error) error {
	switch {
	case c.fault != nil:
		return c.fault
	case err != nil:
		return err
	case code < 0:
		return c.failed(said, code)
	}
	return guest.Fail("guest", errors.New("it has returned; a watch runs until the host ends it"))
}

func (i *instance) commit(stack []uint64) {
	c, flags := i.call, uint32(stack[0])
	if c.commit == nil || flags&^commitComplete != 0 {
		stack[0] = api.EncodeI32(guest.CodeInvalid)
		return
	}
	if c.fault == nil {
		c.fault = c.commit(flags&commitComplete != 0)
	}
	if c.fault != nil { // the call is not renewed, so a guest that goes on runs out of fuel or time
		stack[0] = api.EncodeI32(guest.CodeUnavailable)
		return
	}
	c.requests, c.queries = 0, 0
	for _, e := range c.exchanges {
		if !e.started.Pending() && e.err == nil {
			e.read.Store(0)
		}
	}
	stack[0] = guest.CodeOK
}

// lists reports whether the emits are a part of the whole state.
func (c *call) lists(first bool) bool { return first || len(c.emits) > 0 && c.emits[0].op == emitAnew }

// commit passes on what the guest has emitted. It holds back a part of the whole state
// until that is complete.
func (s *stream) commit(complete bool) error {
	c, i := s.call, s.instance
	if err := context.Cause(c.ctx); err != nil {
		return guest.Fail("deadline", err)
	}
	if !s.silence.Stop() { // the host's own lookups may take long
		return guest.Fail("deadline", errSilent)
	}
	cost := i.Renew() + commitFuel
	c.noteSockets(i)
	news, whole := c.heard.After(s.heard), c.lists(s.cursor == nil)
	pause := time.Duration(0)
	if news {
		s.heard = c.heard
	} else if len(c.emits) == 0 {
		pause = idleCommit
	}
	if whole && complete || !whole && (news || len(c.emits) > 0) {
		cost += commitFuel*int64(len(c.emits)) + emittedFuel*int64(c.emitted)
		if err := s.passOn(whole); err != nil {
			return err
		}
	}
	if i.out.names.Moves(c.ctx) > s.moves {
		return outbound.ErrMoved
	}
	delay := s.pace.ReserveN(time.Now(), int(min(cost, streamBurst))).Delay()
	s.behind = delay > 0
	if err := retry.Sleep(c.ctx, max(pause, delay)); err != nil {
		return err
	}
	if s.heard.After(s.renewed) && (complete || !whole) {
		s.renewed, s.due = s.heard, time.Now().Add(streamSilence)
	}
	s.silence.Reset(time.Until(s.due))
	return nil
}

// passOn ends a round of the stream.
func (s *stream) passOn(whole bool) error {
	c := s.call
	if err := c.unanswered(); err != nil && whole {
		return err
	}
	// The whole state is as old as the first question for it. A change proves that the
	// guest has all earlier ones, as of the time at which it came.
	evidence := c.asCame
	if whole {
		evidence = c.asSent
	}
	evidence = evidence.And(registry.Evidence{Asked: s.heard})
	if s.behind && !whole {
		evidence = evidence.And(registry.Evidence{Asked: s.confirmed})
	}
	if err := s.round(s.ctx, c, evidence); err != nil {
		return err
	}
	s.instance.Program.Stats.Calls.Add()
	s.cursor = new(string)
	c.emits, c.emitted = nil, 0
	c.nextRound()
	return nil
}
