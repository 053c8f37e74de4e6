package client

import (
	"bytes"
	"encoding/json"
	"math"
	"net/netip"
	"reflect"
	"sync/atomic"
	"time"
)

// unreported is the epoch of answers from a node that does not report changes.
const unreported = math.MaxUint64

// A held is what memory has of one name: a value, or the reason why there is
// none. Only its flags change. All times are near time, see nearClock.
type held struct {
	value any    // a *T that all callers share; nil: each decodes raw
	raw   []byte // the document, unless value is set
	err   error  // there is no such name, or its document cannot be decoded

	index    uint64
	registry string
	tags     []string
	size     int // of the document

	fetched   uint64        // the turn in which it was asked for, see near.turn
	epoch     uint64        // the epoch in which the node tells of its changes
	confirmed time.Duration // when the registry last confirmed it
	until     time.Duration // it is fresh until then; 0: it must be asked for again
	ahead     time.Duration // from then on, it is fetched anew if it is in use
	ends      time.Duration // only if limited: it is not served from then on, not even as stale
	limited   bool          // the registry has set such an end
	stale     bool          // the node has called it stale
	frozen    bool          // and has given a freeze as the only reason
	own       bool          // this process has set it, and no node has answered since

	echoIn uint64 // the epoch in which the report of that write is still to come; near.mu protects it

	changed  atomic.Bool  // a node has told of a change since
	used     atomic.Bool  // somebody has asked for it
	renewing atomic.Bool  // a fetch before its end was begun
	again    atomic.Int64 // nobody has a better answer; do not ask before this near time
}

// outdate notes a change.
func (h *held) outdate() {
	h.changed.Store(true)
	h.again.Store(0)
}

func (n *near) freshness(h *held, age time.Duration, stale bool) Freshness {
	frozen := h.frozen && h.epoch != 0 && h.epoch == n.live.Load() && !h.changed.Load()
	return Freshness{Age: max(age, 0), Stale: stale, Frozen: frozen, Index: h.index, Registry: h.registry}
}

// A valueKind says how the values of one type are made and kept.
type valueKind struct {
	services bool // values are services, and not documents
	plain    bool // a copy of a value shares nothing that can change
	decode   func(raw []byte) (any, error)
}

func kindOf[T any]() valueKind {
	t := reflect.TypeFor[T]()
	return valueKind{
		services: t == reflect.TypeFor[Service]() || t == reflect.TypeFor[*Service](),
		plain:    isPlain(t),
		decode:   boxed(decodeValue[T]),
	}
}

func boxed[T any](decode func(raw []byte) (T, error)) func(raw []byte) (any, error) {
	return func(raw []byte) (any, error) {
		v, err := decode(raw)
		return &v, err
	}
}

func decodeJSON[T any](raw []byte) (v T, err error) {
	err = json.Unmarshal(raw, &v)
	return v, err
}

func encodeJSON[T any](v T) ([]byte, error) { return json.Marshal(&v) }

func decodeValue[T any](raw []byte) (v T, err error) {
	switch to := any(&v).(type) {
	case *string:
		*to = string(raw)
	case *[]byte:
		*to = bytes.Clone(raw)
	case **Service:
		*to, err = decodeService(raw)
	case *Service:
		var s *Service
		if s, err = decodeService(raw); err == nil {
			*to = *s
		}
	default:
		err = json.Unmarshal(raw, to)
	}
	return v, err
}

// encodeValue is the inverse of decodeValue. Without an error, the result is not
// nil, and shares nothing with v.
func encodeValue[T any](v T) ([]byte, error) {
	switch from := any(&v).(type) {
	case *string:
		return append([]byte{}, *from...), nil
	case *[]byte:
		return append([]byte{}, *from...), nil
	}
	return json.Marshal(&v)
}

// isPlain reports whether whoever has a copy of a value cannot change the
// original.
func isPlain(t reflect.Type) bool {
	switch t {
	case reflect.TypeFor[time.Time](), reflect.TypeFor[netip.Addr](), reflect.TypeFor[netip.AddrPort](), reflect.TypeFor[netip.Prefix]():
		return true // what they point to never changes
	}
	switch t.Kind() {
	case reflect.Struct:
		for field := range t.Fields() {
			if !isPlain(field.Type) {
				return false
			}
		}
		return true
	case reflect.Array:
		return isPlain(t.Elem())
	}
	return t.Kind() <= reflect.Complex128 && t.Kind() != reflect.Uintptr || t.Kind() == reflect.String
}
