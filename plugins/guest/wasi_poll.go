package guest

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/plugins/internal/descriptor"
)

// A subscription is something for which a guest waits in poll_oneoff.
type subscription struct {
	userdata uint64
	kind     byte                   // 0: a clock; otherwise a descriptor
	in       time.Duration          // when it happens; a write is possible at once, and so is a read that would fail
	reads    *descriptor.Descriptor // not nil: it happens when this is ready
}

func (s subscription) readable() bool { return s.reads != nil && s.reads.Ready() }

// wasiPoll waits for the first of the guest's subscriptions, and returns an event
// for each that has happened by then.
func wasiPoll(i *Instance, stack []uint64) {
	const most, subscriptionSize, eventSize = 64, 48, 32
	count := uint64(uint32(stack[2]))
	if count == 0 || count > most {
		stack[0] = wasiInvalid
		return
	}
	var all [most]subscription
	first := time.Duration(math.MaxInt64)
	for n := range count {
		all[n] = i.subscription(i.Bytes(stack[0]+subscriptionSize*n, subscriptionSize))
		first = min(first, all[n].in)
	}
	waited := i.await(all[:count], first)
	events := uint64(0)
	for _, s := range all[:count] {
		if s.in <= waited || s.readable() {
			event := i.Bytes(stack[1]+eventSize*events, eventSize)
			clear(event)
			binary.LittleEndian.PutUint64(event, s.userdata)
			event[10] = s.kind
			events++
		}
	}
	binary.LittleEndian.PutUint32(i.Bytes(stack[3], 4), uint32(events))
	stack[0] = 0
}

// subscription reads a subscription in the layout of WASI.
func (i *Instance) subscription(b []byte) subscription {
	s := subscription{userdata: binary.LittleEndian.Uint64(b), kind: b[8]}
	if s.kind != 0 {
		const read = 1
		if d := i.Descriptors.Get(int32(binary.LittleEndian.Uint32(b[16:]))); d != nil && s.kind == read {
			s.reads, s.in = d, math.MaxInt64
		}
		return s
	}
	s.in = time.Duration(min(binary.LittleEndian.Uint64(b[24:]), math.MaxInt64))
	if absolute := b[40]&1 != 0; absolute {
		s.in = max(0, s.in-time.Duration(i.Program.Now())*time.Millisecond)
	}
	return s
}

// await waits until one of the descriptors is ready, or for the first time that is
// subscribed to. It returns up to which time subscriptions have happened.
func (i *Instance) await(all []subscription, first time.Duration) time.Duration {
	if i.budget.ctx == nil || !slices.ContainsFunc(all, func(s subscription) bool { return s.reads != nil }) {
		i.sleep(first)
		return first
	}
	ready := func() bool { return slices.ContainsFunc(all, subscription.readable) }
	patience := first
	if first > 0 {
		patience = max(first, time.Millisecond) // see sleep
	}
	if i.Descriptors.Wait(i.budget.ctx, patience, ready) != nil {
		panic(errOutOfTime)
	}
	if ready() {
		return 0
	}
	return first
}

// sleep waits without using fuel. If the time of the call ends first, it panics,
// which ends the call. Nothing would end the sleep of a call without a deadline,
// so that does not wait at all.
func (i *Instance) sleep(d time.Duration) {
	if i.budget.ctx == nil || d == 0 {
		return
	}
	// The guest's clock must have moved afterwards, or the guest sleeps again.
	d = max(d, time.Millisecond)
	if s := i.Descriptors.Script; s != nil {
		if s.Wait(i.budget.ctx, d, func() bool { return false }) != nil {
			panic(errOutOfTime)
		}
		return
	}
	if !i.Program.Skip(d) && retry.Sleep(i.budget.ctx, d) != nil {
		panic(errOutOfTime)
	}
}
