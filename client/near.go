package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// NearOptions configure a Near cache. The zero value is ready to use.
type NearOptions struct {
	Registry   string        // look names up in this registry; "": in all, in their configured order
	Kind       registry.Kind // only in registries of this kind; "": any
	Client     Options       // token, certificates, time limits and logger; Address does not count
	MaxAge     time.Duration // the greatest age of a value; older ones are not returned; 0: 24 h
	MaxEntries int           // 0: 100,000
	MaxBytes   int64         // of names and documents, and 256 for each entry; 0: 64 MiB
	Shared     bool          // all callers get the same value, which nobody may change, see Near.Get
	JSON       bool          // the document of a string or []byte is JSON too, as that of every other type

	OutageLoads int // how many loads of Near.GetOrLoad run at a time while lookups fail; 0: 16; negative: none
}

const (
	defaultOutageLoads = 16
	defaultNearAge     = 24 * time.Hour
	defaultNearEntries = 100_000
	defaultNearBytes   = 64 << 20
	defaultNearSilence = 15 * time.Second // a node says every five seconds that it has sent all changes
)

func (o NearOptions) withDefaults() (NearOptions, error) {
	var errs []error
	if o.MaxAge < 0 || o.MaxEntries < 0 || o.MaxBytes < 0 {
		errs = append(errs, fmt.Errorf("MaxAge %s, MaxEntries %d, MaxBytes %d: numbers above 0, or 0 for the default expected", o.MaxAge, o.MaxEntries, o.MaxBytes))
	}
	if _, err := registry.ParseKind(string(o.Kind)); o.Kind != "" && err != nil {
		errs = append(errs, fmt.Errorf("Kind: %w", err))
	}
	o.OutageLoads = cmp.Or(o.OutageLoads, defaultOutageLoads)
	o.MaxAge = cmp.Or(o.MaxAge, defaultNearAge)
	o.MaxEntries = cmp.Or(o.MaxEntries, defaultNearEntries)
	o.MaxBytes = cmp.Or(o.MaxBytes, defaultNearBytes)
	o.Client.Silence = cmp.Or(o.Client.Silence, defaultNearSilence)
	return o, errors.Join(errs...)
}

// A Near is a cache of values in the caller's own process, in front of the
// nodes of edgecache. A node tells it of each change, so it has the new value
// within milliseconds, and answers all other calls from memory. It is safe for
// concurrent use.
type Near[T any] struct {
	near   *near
	decode func(raw []byte) (T, error)
	encode func(value T) ([]byte, error)
}

// OpenNear returns a cache in front of one or more nodes, whose addresses are
// separated by commas. It uses the first node that it can reach.
//
// A value is decoded from the document of its name, which is JSON. If T is
// string or []byte, it is the document itself, unless NearOptions.JSON is set. If T is
// [Service], it is the service with its healthy instances. A document also has the
// instances that the node's filters drop. With NearOptions.Shared, a method
// KeepInstances(ids []string) of *T is told which ones remain, if the filters have dropped any.
//
// OpenNear waits for at most a second for a node. It is no error if none can be
// reached, but it is one if they refuse, for example because there is no such
// registry.
func OpenNear[T any](addresses string, o NearOptions) (*Near[T], error) {
	kind, decode, encode := kindOf[T](), decodeValue[T], encodeValue[T]
	if o.JSON && !kind.services {
		decode, encode = decodeJSON[T], encodeJSON[T]
		kind.decode = boxed(decode)
	}
	n, err := openNear(addresses, o, kind)
	if err != nil {
		return nil, err
	}
	return &Near[T]{n, decode, encode}, nil
}

// Get returns the value of a name, and how fresh it is.
//
// A fresh value comes from memory. If a change was reported or the value's time
// is over, Get waits up to 50 ms for the new value, and then returns the old one
// as stale. If the nodes cannot be reached, it does not wait. Only for a name
// without a value does Get wait until ctx ends.
//
// If there is no such name, the error matches [ErrNotFound]. If a document
// cannot be decoded, the error says so, and no other name suffers.
//
// The caller may change what it gets. If T has pointers, slices or maps, Get
// therefore decodes the document for each call, unless NearOptions.Shared is
// set.
func (n *Near[T]) Get(ctx context.Context, name string) (value T, fresh Freshness, err error) {
	h, age, stale, err := n.near.get(ctx, name)
	if h != nil {
		fresh = n.near.freshness(h, age, stale)
	}
	switch {
	case err != nil:
	case h.value == nil:
		value, err = n.decode(h.raw)
	default:
		value = *h.value.(*T)
	}
	return value, fresh, err
}

// Stats returns the counters since the cache was opened.
func (n *Near[T]) Stats() NearStats { return n.near.stats() }

// Close ends the connections to the nodes, and waits for all goroutines. After
// that, Get returns what is in memory, as stale.
func (n *Near[T]) Close() { n.near.close() }

// NearStats are the counters of a Near cache. Each call of Get is one of Hits,
// Misses, Stale and Errors.
type NearStats struct {
	Hits      uint64 // answered from memory, fresh
	Misses    uint64 // answered by a node
	Stale     uint64 // answered with an old value
	Errors    uint64 // not answered; that there is no such name is an answer
	Entries   int    // names in memory
	Bytes     uint64 // as NearOptions.MaxBytes counts them
	Connected bool   // a node reports changes
}
