package calls

import (
	"maps"
	"time"

	"github.com/tetratelabs/wazero/api"

	"github.com/edgecache/edgecache/plugins/guest"
)

// Imports returns the host functions of a kind of plugin, with those that are the same for all calls.
func Imports(own map[string]guest.HostCall) map[string]guest.HostCall {
	all := map[string]guest.HostCall{
		"call_id":    inCall(func(_ *Instance, c *Call, _ []uint64) int64 { return int64(c.id) }),
		"call_wake":  inCall(wakeOther),
		"wake_after": inCall(wakeAfter),
		"event_next": inCall(nextEvent),
		"error_get":  inCall(getError),
		"now_ms":     func(i *guest.Instance, stack []uint64) { stack[0] = uint64(i.Program.Now()) },
	}
	maps.Copy(all, own)
	return all
}

func inCall(f func(*Instance, *Call, []uint64) int64) guest.HostCall {
	return func(g *guest.Instance, stack []uint64) {
		result := int64(guest.CodeUnsupported)
		if i := g.Outer.(*Instance); i.present != nil {
			result = f(i, i.present, stack)
		}
		stack[0] = api.EncodeI64(result)
	}
}

func wakeOther(i *Instance, _ *Call, stack []uint64) int64 {
	other := i.waiting[api.DecodeI32(stack[0])]
	if other == nil {
		return guest.CodeClosed
	}
	other.woken.Store(true)
	other.notify()
	return guest.CodeOK
}

func wakeAfter(_ *Instance, c *Call, stack []uint64) int64 {
	// The guest's clock must have moved afterwards, or the guest would spin.
	if d := time.Duration(max(api.DecodeI32(stack[0]), 1)) * time.Millisecond; c.alarm == 0 || d < c.alarm {
		c.alarm = d
	}
	return guest.CodeOK
}

func nextEvent(_ *Instance, c *Call, _ []uint64) (handle int64) {
	switch {
	case c.Ended:
		return guest.CodeClosed
	case len(c.events) > 0:
		handle, c.events = c.events[0], c.events[1:]
	}
	return handle
}

func getError(i *Instance, c *Call, stack []uint64) int64 {
	if c.Trouble == nil {
		return guest.CodeNotFound
	}
	return i.Give(c.Trouble.Error(), stack[0], stack[1])
}

// Give copies a value into the guest's buffer if it fits there, and returns its
// length in any case.
func (i *Instance) Give(value string, at, capacity uint64) int64 {
	if len(value) <= int(uint32(capacity)) {
		copy(i.Bytes(at, uint64(len(value))), value)
	}
	return int64(len(value))
}

// CodeNames has the names of codes, for errors.
var CodeNames = map[int32]string{
	guest.CodeNotFound: "NOT_FOUND", guest.CodeUnavailable: "UNAVAILABLE", guest.CodeTimeout: "TIMEOUT", guest.CodeDenied: "DENIED", guest.CodeInvalid: "INVALID",
	guest.CodeTooLarge: "TOO_LARGE", guest.CodeInternal: "INTERNAL", guest.CodeUnsupported: "UNSUPPORTED", guest.CodeRateLimited: "RATE_LIMITED", guest.CodeClosed: "CLOSED",
}
