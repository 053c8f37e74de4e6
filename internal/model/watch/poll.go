package watch

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// PollTime is the time limit of a call that brings a whole registry: a poll, or a list with all its pages.
const PollTime = time.Minute

// PolledTime bounds the lookup or the list of a source that only polls. It may have to wait for a poll
// that began too early, and then for the next one.
const PolledTime = 2*PollTime + 5*time.Second

// OnlyPolls reports whether a source has no call for one name, and answers from polls of all.
func OnlyPolls(s registry.Source) bool {
	p, ok := s.(interface{ OnlyPolls() bool })
	return ok && p.OnlyPolls()
}

// Overdue returns after how long a poll or a list is overdue, given a lookup's timeout and how long the last one took.
func Overdue(timeout, took time.Duration) time.Duration { return max(timeout, min(4*took, PollTime)) }

// Poll runs one poll of a watch, which asks the registry and emits what it answers.
// The registry may have read its answer at any moment of the call, so all that poll
// emits is dated from its start: records, lists and signs of life.
//
// A blocking query is no poll, because its server reads the answer at the end. Its
// date is that of Response.Evidence in package fetch.
func Poll(ctx context.Context, poll func() error) error {
	defer registry.EndRound(ctx)
	registry.Attest(ctx, registry.Evidence{Asked: time.Now()})
	return poll()
}

type repeatKey struct{}

// WithRepeats returns the context for a watch whose receiver answers [Repeat].
func WithRepeats(ctx context.Context, repeat func(name string) bool) context.Context {
	return context.WithValue(ctx, repeatKey{}, repeat)
}

// Repeat tells the receiver of a watch that a complete list has a name, with the record that was last
// emitted. It takes the place of that event, so that nobody decodes and stores the record once more. If it returns
// false, the receiver needs the event all the same, for example because it has evicted or invalidated its copy.
//
// It is for a watch that ends each list with EventSynced. One that reports only changes has a [Tracker].
func Repeat(ctx context.Context, name string) bool {
	repeat, ok := ctx.Value(repeatKey{}).(func(string) bool)
	return ok && repeat(name)
}
