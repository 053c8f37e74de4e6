// Package sampling keeps some recent requests of each kind, at a cost that a cache hit can bear.
package sampling

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"
)

const (
	places = 128
	// life is how much older than the newest sample another one may be.
	life = time.Hour
)

// A Table has up to 128 samples. Half of its places are chosen by the kind of a request alone, so that a
// frequent kind does not crowd out a rare one, and half also by its name. A place takes one sample between
// two calls of Reopen. The zero value is empty, and safe for concurrent use.
type Table[T any] [places]place[T]

type place[T any] struct {
	taken  atomic.Uint64 // the hash of the request; 0: the place is open
	sample atomic.Pointer[dated[T]]
}

type dated[T any] struct {
	value *T
	at    time.Time
}

// Offer takes the hashes of a request's kind, and of its kind and name. Only if the request finds a
// place, Offer calls sample, which may return nil.
func (t *Table[T]) Offer(kind, named uint64, sample func() *T) {
	ofKind, ofName := claim(t[:places/2], kind), claim(t[places/2:], named)
	if ofKind == nil && ofName == nil {
		return
	}
	if value := sample(); value != nil {
		s := &dated[T]{value, time.Now()}
		cmp.Or(ofKind, ofName).sample.Store(s)
		cmp.Or(ofName, ofKind).sample.Store(s)
	}
}

// claim takes one of the two places of a hash. It returns nil if the hash has one already, or none is open.
func claim[T any](all []place[T], hash uint64) *place[T] {
	for i := range uint64(2) {
		p := &all[(hash+i)%uint64(len(all))]
		switch taken := p.taken.Load(); {
		case taken == hash|1:
			return nil
		case taken == 0 && p.taken.CompareAndSwap(0, hash|1):
			return p
		}
	}
	return nil
}

// Reopen lets newer requests replace the samples.
func (t *Table[T]) Reopen() {
	for i := range t {
		t[i].taken.Store(0)
	}
}

// Recent returns each sample once. It leaves out those that are an hour older than the newest.
func (t *Table[T]) Recent() (list []*T) {
	var all []*dated[T]
	var newest time.Time
	for i := range t {
		s := t[i].sample.Load()
		if s == nil || slices.Contains(all, s) {
			continue
		}
		all = append(all, s)
		if s.at.After(newest) {
			newest = s.at
		}
	}
	for _, s := range all {
		if newest.Sub(s.at) <= life {
			list = append(list, s.value)
		}
	}
	return list
}
