package edgecache

import (
	"fmt"
	"time"
)

// A Code says what kind of failure an error is. Compare it with errors.Is(err,
// ErrTimeout).
type Code int32

// The codes of failures. In any protocol, ErrDenied counts like the HTTP status 401, ErrUnavailable like 503, and ErrRateLimited like 429.
const (
	ErrUnavailable Code = -2  // the connection was refused or broke, DNS failed, or the registry is out of order
	ErrTimeout     Code = -3  // the deadline or the timeout is over
	ErrDenied      Code = -4  // the registry refuses the credential, or the operator has not allowed this host or address
	ErrInvalid     Code = -5  // an argument of the call is not valid
	ErrTooLarge    Code = -6  // something is too large, or there are too many
	ErrInternal    Code = -7  // something that should not happen, such as an answer that makes no sense
	ErrUnsupported Code = -8  // this host or this registry cannot do it
	ErrRateLimited Code = -9  // the registry throttles the node, see [RetryAfter], or a call has made too many requests
	ErrClosed      Code = -10 // there is no such handle

	errNotFound Code = -1
)

var codeNames = [...]string{"not found", "unavailable", "timed out", "denied", "invalid", "too large", "internal error", "unsupported", "rate limited", "closed"}

func (c Code) Error() string {
	if i := -int(c) - 1; i >= 0 && i < len(codeNames) {
		return codeNames[i]
	}
	return fmt.Sprintf("code %d", int32(c))
}

type failure struct {
	kind error // a Code, or an error that wraps one
	text string
}

func (f *failure) Error() string { return f.text }
func (f *failure) Unwrap() error { return f.kind }

// Failed returns an error with a code. Its text tells operators what happened.
func Failed(code Code, format string, args ...any) error {
	return &failure{code, fmt.Sprintf(format, args...)}
}

// A Level is the level of a line in the host's log.
type Level int32

// The levels, beginning with the lowest.
const (
	Trace Level = iota
	Debug
	Info
	Warn
	Error
)

// Log writes a line to the host's log. The host accepts about 100 lines a
// second from a plugin.
func Log(level Level, text string) { hostLog(level, text) }

// Config returns the value in the configuration at a JSON pointer (RFC 6901);
// "" is the whole configuration. A string is returned as its text, and any
// other value as JSON.
func Config(pointer string) (value string, ok bool) {
	return read(func(buffer []byte) int { return hostConfig(pointer, buffer) })
}

// Secret returns a secret of the configuration that has `reveal: true`, for a login
// that the host cannot do. Its file may change, so call Secret at each login. It needs
// ABI 1.3.
func Secret(name string) (string, error) {
	n := 0
	value, ok := read(func(buffer []byte) int {
		n = hostSecret(name, buffer)
		return n
	})
	switch {
	case ok:
		return value, nil
	case Code(n) == errNotFound:
		return "", &failure{ErrNoSecret, "the configuration has no secrets." + name}
	}
	return "", Failed(ErrDenied, "secrets.%s: a readable file and reveal: true expected", name)
}

// ErrNoSecret is the error of [Secret] for a name that the configuration does not have.
var ErrNoSecret error = &failure{ErrDenied, "no such secret"}

// Now returns the host's time, to the millisecond.
func Now() time.Time { return time.UnixMilli(hostNow()) }

// Deadline returns how much time is left for the call.
func Deadline() time.Duration { return time.Duration(hostDeadline()) * time.Millisecond }

// KVGet returns a value that KVSet has stored on this node. Any stored value
// may get lost.
func KVGet(key string) (value []byte, ok bool) {
	text, ok := read(func(buffer []byte) int { return hostKVGet(key, buffer) })
	return []byte(text), ok
}

// KVSet stores a value of at most 64 KiB on this node. The host deletes it
// after ttl; 0 means never.
func KVSet(key string, value []byte, ttl time.Duration) error {
	if code := hostKVSet(key, value, milliseconds(ttl)); code != 0 {
		return Failed(Code(code), "keeping %q, %d bytes: %v", key, len(value), Code(code))
	}
	return nil
}

// KVDel deletes a stored value.
func KVDel(key string) { hostKVDel(key) }

func input(slot int32) (value string, ok bool) {
	return read(func(buffer []byte) int { return hostInput(slot, buffer) })
}

var scratch []byte // the buffer of read, while no call uses it; nil: one does, or there is none yet

// read calls a host function that copies a value into a buffer. If the buffer
// is too small, read calls the function again with a larger one.
func read(from func([]byte) int) (text string, ok bool) {
	buffer := scratch
	if alone {
		scratch = nil
	}
	if buffer == nil {
		buffer = make([]byte, 256)
	}
	n := from(buffer)
	if n > len(buffer) {
		buffer = make([]byte, n)
		n = from(buffer)
	}
	if ok = n >= 0 && n <= len(buffer); ok {
		text = string(buffer[:n])
	}
	if alone && len(buffer) <= sizeSpare {
		scratch = buffer
	}
	return text, ok
}

// milliseconds rounds up, so that only 0 becomes 0.
func milliseconds(d time.Duration) int32 {
	const most = 1<<31 - 1
	return int32(min((max(d, 0)+time.Millisecond-1)/time.Millisecond, most))
}
