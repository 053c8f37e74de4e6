package feed

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A topic that was understood before is in trouble after this many skipped messages
// in a row, if no other one follows for this long. So a few odd messages among many
// good ones cost only themselves.
const (
	mostSkipped = 5
	skippedFor  = time.Second
)

// The text has no key in it, since it goes to all members and into their status.
var errSkipped = errors.New("its messages are skipped, since they do not fit the mapping; the log has an example")

// Topic returns a feed that has trouble for as long as f skips all its messages.
// Nobody knows what these were about, so it reports a loss afterwards.
func Topic(f registry.Feed) registry.Feed { return &checked{Feed: f} }

type checked struct {
	registry.Feed

	understood bool      // some message was
	skipped    int       // since the last one that was understood
	since      time.Time // when the first of these came
	dataError  error     // why that one was skipped
	troubled   bool
}

// Follow implements [registry.Feed].
func (c *checked) Follow(ctx context.Context, apply func(registry.Batch) (bool, error)) error {
	return c.Feed.Follow(ctx, func(b registry.Batch) (bool, error) {
		if b.Ahead {
			return apply(b)
		}
		next := *c // a batch that is not applied comes again
		remember, err := apply(next.check(b))
		if err == nil {
			*c = next
		}
		return remember, err
	})
}

func (c *checked) check(b registry.Batch) registry.Batch {
	if len(b.Changes) > 0 {
		if c.troubled {
			b.Lost, b.DataError = true, fmt.Errorf("%d messages in a row were skipped: %w", c.skipped, c.dataError)
		}
		c.understood, c.skipped, c.troubled = true, 0, false
		return b
	}
	if c.skipped == 0 {
		c.since, c.dataError = time.Now(), b.DataError
	}
	c.skipped += b.Skipped
	c.troubled = c.skipped > 0 && !c.understood || c.skipped >= mostSkipped && time.Since(c.since) >= skippedFor
	if c.troubled {
		b.Trouble = errors.Join(b.Trouble, errSkipped)
		if b.DataError == nil {
			b.DataError = c.dataError
		}
	}
	return b
}
