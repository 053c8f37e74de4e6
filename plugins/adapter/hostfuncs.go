package adapter

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/tetratelabs/wazero/api"

	"github.com/edgecache/edgecache/internal/model/omitted"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/calls"
	"github.com/edgecache/edgecache/registry"
)

// hostCalls has the functions that only adapters may import. Their types are in
// package guest.
var hostCalls = calls.Imports(map[string]guest.HostCall{
	"input_get":   inCall((*instance).getInput),
	"output_set":  inCall((*instance).setOutput),
	"emit":        inCall((*instance).emit),
	"http_send":   inCall((*instance).sendHTTP),
	"http_start":  inCall((*instance).startHTTP),
	"http_load":   inCall((*instance).loadHTTP),
	"http_status": inCall((*instance).statusHTTP),
	"http_header": inCall((*instance).headerHTTP),
	"http_read":   inCall((*instance).readHTTP),
	"http_close":  inCall((*instance).closeHTTP),
	"http_fd":     inCall((*instance).descriptorHTTP),
	"sock_open":   inCall((*instance).openSocket),
	"sock_tls":    inCall((*instance).secureSocket),
	"sock_read":   inCall((*instance).readSocket),
	"sock_write":  inCall((*instance).writeSocket),
	"sock_close":  always((*instance).closeSocket),
	"commit":      inCall((*instance).commit),
	"dns_lookup":  inCall((*instance).lookUpDNS),
	"kv_get":      always((*instance).getKV),
	"kv_set":      always((*instance).setKV),
	"secret_get":  always((*instance).getSecret),
	"kv_del":      always((*instance).delKV),
	"deadline_ms": always((*instance).deadline),
})

// always makes a HostCall of a function that needs the adapter's instance.
func always(f func(*instance, []uint64)) guest.HostCall {
	return func(i *guest.Instance, stack []uint64) { f(calls.Owner(i).(*instance), stack) }
}

// inCall does the same for a function that works only during a lookup, a list,
// a poll or a watch. At other times, the guest gets "unsupported".
func inCall(f func(*instance, []uint64)) guest.HostCall {
	return always(func(i *instance, stack []uint64) {
		switch {
		case i.call == nil:
			stack[0] = wide(api.EncodeI32(guest.CodeUnsupported)) // http_send's result is an i64
		case i.call.Ended:
			stack[0] = wide(api.EncodeI32(guest.CodeClosed))
		default:
			f(i, stack)
		}
	})
}

func (i *instance) give(value string, at, capacity uint64) uint64 {
	return uint64(i.Give(value, at, capacity))
}

func (i *instance) deadline(stack []uint64) {
	stack[0] = 0
	if i.call != nil && i.out.clock != nil {
		stack[0] = uint64(i.out.clock.left().Milliseconds())
	} else if i.call != nil {
		stack[0] = uint64(min(i.call.left(), time.Hour).Milliseconds())
	}
}

func (i *instance) getInput(stack []uint64) {
	var value *string
	switch c := i.call; uint32(stack[0]) {
	case inputName:
		if c.name != "" {
			value = &c.name
		}
	case inputVersion:
		value = c.have
	case inputCursor:
		value = c.from
	case inputBeat:
		if c.commit != nil {
			value = new(strconv.FormatInt(min(c.beat, streamSilence/3).Milliseconds(), 10))
		}
	}
	if value == nil {
		stack[0] = api.EncodeI32(guest.CodeNotFound)
		return
	}
	stack[0] = i.give(*value, stack[1], stack[2])
}

// ends makes the call fail, whatever the guest returns, and returns the code
// for the guest.
func (c *call) ends(kind string, code int32, format string, args ...any) uint64 {
	if c.fault == nil {
		c.fault = guest.Fail(kind, fmt.Errorf(format, args...))
	}
	return api.EncodeI32(code)
}

func (i *instance) setOutput(stack []uint64) {
	c, kind, size := i.call, uint32(stack[0]), uint32(stack[2])
	limit := 0
	switch kind {
	case outputRecord:
		limit = maxOutput
	case outputNames:
		limit = maxNames - c.listed
	case outputCursor, outputVersion:
		limit = maxCursor
	case outputExpiry, outputPause, outputStatus:
		limit = maxDigits
	case outputDeliberate: // it has no text
	default:
		stack[0] = api.EncodeI32(guest.CodeInvalid)
		return
	}
	if int64(size) > int64(limit) {
		stack[0] = c.ends("output", guest.CodeTooLarge, "output %d has %d bytes, at most %d expected", kind, size, max(limit, 0))
		return
	}
	b := i.Bytes(stack[1], uint64(size))
	stack[0] = guest.CodeOK
	switch kind {
	case outputRecord:
		c.record = append([]byte{}, b...)
	case outputNames:
		stack[0] = c.addNames(string(b))
	case outputExpiry:
		stack[0] = c.setExpiry(string(b))
	case outputPause:
		stack[0] = c.setPause(string(b))
	case outputStatus:
		stack[0] = c.setStatus(string(b))
	case outputDeliberate:
		c.deliberate = true
	default:
		text := string(b)
		if !utf8.ValidString(text) {
			stack[0] = c.ends("output", guest.CodeInvalid, "output %d is not UTF-8", kind)
			return
		}
		if kind == outputCursor {
			c.next = &text
		} else {
			c.version = &text
		}
	}
}

// addNames adds names from a text with one name a line. [generation.admitList] leaves out
// the unusable ones. These are charged more, or a flood of empty lines would cost the host much.
func (c *call) addNames(text string) uint64 {
	c.listed += len(text)
	for name := range strings.Lines(text) {
		name = strings.TrimSuffix(name, "\n")
		if err := checkName(name); err != nil {
			if c.listed += leastCharged; c.listed > maxNames {
				return c.ends("output", guest.CodeTooLarge, "name %d, %.100q: %w; too many names are unusable", len(c.names), name, err)
			}
		}
		c.names = append(c.names, name)
	}
	return guest.CodeOK
}

// emit adds an event to a poll.
func (i *instance) emit(stack []uint64) {
	c, op := i.call, uint32(stack[0])
	if !c.polls || op > emitAnew {
		stack[0] = api.EncodeI32(guest.CodeInvalid)
		return
	}
	if op == emitAnew {
		c.emits, c.emitted = append(c.emits[:0], emitted{op: op}), 0
		c.nameless, c.namelessGone = omitted.Set{}, nil
		stack[0] = guest.CodeOK
		return
	}
	name := string(i.Bytes(stack[1], uint64(min(uint32(stack[2]), maxOutput))))
	e, unusable := emitted{op: op, name: name, charged: 64}, checkName(name)
	if op == emitUpsert {
		e.expiry, c.expiry = c.expiry, expiry{}
	}
	switch size := uint32(stack[4]); {
	case c.emitted > maxEmitted || unusable != nil || op != emitUpsert:
	case size > maxOutput:
		e.err = fmt.Errorf("emit of %s: %d bytes, at most %d expected", name, size, maxOutput)
	default:
		c.takeRecord(&e, i.Bytes(stack[3], uint64(size)))
	}
	stack[0] = guest.CodeOK
	switch c.emitted += len(name) + e.charged; {
	case c.emitted > maxEmitted:
		stack[0] = c.ends("output", guest.CodeTooLarge, "emit of %.100q: more than %d bytes of a poll, an instance being at least %d", name, maxEmitted, leastCharged)
	case unusable != nil:
		c.omit(op, name, unusable)
	default:
		c.emits = append(c.emits, e)
	}
}

// takeRecord completes an upsert. Most records of a poll are those of the last one, and these stay unread.
func (c *call) takeRecord(e *emitted, text []byte) {
	if last := c.known.last(e.name); last.plain && e.expiry.in == 0 && bytes.Equal(last.text, text) {
		*e = last
	} else if e.read(text); e.err == nil && c.recorded {
		e.text, e.plain = bytes.Clone(text), e.expiry.in == 0 && len(e.rec.DataErrors) == 0
	}
}

// read sets the record of an upsert, or an error that affects only this name.
func (e *emitted) read(text []byte) {
	rec, err := readRecord(e.name, text)
	if err != nil {
		e.err, e.charged = fmt.Errorf("emit of %s: %w", e.name, err), max(len(text), leastCharged)
		return
	}
	e.rec, e.charged = rec, max(len(text), leastCharged*(len(rec.Instances)+len(rec.Versions)))
}

// readRecord reads a record from its JSON form, which must be that of the given
// name.
func readRecord(name string, text []byte) (*registry.Record, error) {
	if len(text) == 0 {
		return nil, errors.New("empty; the JSON form of a record expected")
	}
	if !utf8.Valid(text) {
		return nil, errors.New("not UTF-8")
	}
	if why, ok := bytes.CutPrefix(text, []byte("!")); ok { // the guest says why it has no record
		return nil, fmt.Errorf("the plugin cannot read it: %.300q", why)
	}
	rec, err := registry.ReadRecord(name, text)
	if err != nil {
		return nil, err
	}
	if rec.Key.Name != name {
		return nil, fmt.Errorf("name: %.100q, and %q was asked", rec.Key.Name, name)
	}
	return rec, nil
}
