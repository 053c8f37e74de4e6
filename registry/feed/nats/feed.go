// Package nats follows streams of NATS JetStream. See [registry.Feed].
//
// The node that follows a stream reads it by an ephemeral consumer, from the
// place that a bookmark remembers. Whatever goes wrong ends the connection, and
// Follow with it. The next call looks at everything anew, so there is one way to
// begin, after a start as well as after a failure. The bookmark is written about
// once a second.
package nats

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/internal/backlog"
)

// A Feed is a stream of messages, or the part of it that a subject selects.
type Feed struct {
	o      Options
	secure certs.Client
	names  outbound.Names

	// at is how far this node has read since it leads. After a failure it goes on
	// there, wherever the bookmark is by then.
	at place
}

// New returns a Feed. It connects when it is followed.
func New(o Options) (*Feed, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	secure, err := o.TLS.Load(nil)
	if err != nil {
		return nil, err
	}
	return &Feed{o: o, secure: secure}, nil
}

// Follow implements [registry.Feed].
func (f *Feed) Follow(ctx context.Context, apply func(registry.Batch) (remember bool, err error)) error {
	for {
		if err := f.follow(ctx, apply); !errors.Is(err, outbound.ErrMoved) {
			return withCause(err)
		}
	}
}

func (f *Feed) follow(ctx context.Context, apply func(registry.Batch) (remember bool, err error)) error {
	defer func() {
		if ctx.Err() != nil { // another node may lead from now on
			f.at = place{}
		}
	}()
	c, err := f.o.connect(ctx, f.secure, &f.names)
	if err != nil {
		return err
	}
	defer c.close()
	r := &reader{feed: f, conn: c, apply: apply}
	if err := r.open(); err != nil {
		return err
	}
	for !outbound.HasMoved(c.socket) {
		if err := r.fetch(); err != nil {
			return err
		}
	}
	return outbound.ErrMoved
}

// open finds the place from which to read, and creates the consumer.
func (r *reader) open() error {
	o, ctx := &r.feed.o, r.conn.ctx
	js, err := jetstream.New(r.conn.Conn)
	if err != nil {
		return err
	}
	if r.stream, err = js.Stream(ctx, o.Stream); err != nil {
		return r.conn.explain("stream "+o.Stream, err)
	}
	info := r.stream.CachedInfo()
	if err := o.checkStream(&info.Config); err != nil {
		return err
	}
	r.keepsNewest = info.Config.MaxMsgsPerSubject > 0
	r.whole = o.Subject == ">" || len(info.Config.Subjects) == 1 && info.Config.Subjects[0] == o.Subject
	if r.bookmark, err = openBookmark(ctx, js, o, info.Config.Replicas); err != nil {
		return r.conn.explain("bucket "+o.Bucket, err)
	}
	if r.feed.at == (place{}) {
		if r.feed.at, err = r.bookmark.read(ctx); err != nil {
			return r.conn.explain("bucket "+o.Bucket, err)
		}
	}
	if err := r.begin(info); err != nil {
		return err
	}
	r.consumer, err = r.stream.CreateConsumer(ctx, jetstream.ConsumerConfig{
		FilterSubject: o.Subject, DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: r.feed.at.Sequence + 1,
		AckPolicy: jetstream.AckNonePolicy, MemoryStorage: true, Replicas: 1, InactiveThreshold: time.Minute,
	})
	if err != nil {
		return r.conn.explain("stream "+o.Stream, err)
	}
	return nil
}

// begin decides whether the stream still has everything that follows the place.
// If not, everything may have changed. The messages that are there by now say
// nothing beyond that, so the feed goes on after them.
func (r *reader) begin(info *jetstream.StreamInfo) error {
	now := place{Created: info.Created.UTC().Format(time.RFC3339Nano), Sequence: info.State.LastSeq}
	lost := r.feed.at.lost(now, info.State.FirstSeq)
	if err := r.tell(registry.Batch{Lost: lost != nil, First: r.feed.at == place{}, DataError: lost}); err != nil {
		return err
	}
	if lost != nil {
		r.feed.at = now
	}
	return r.remember(info)
}

// tell applies a batch.
func (r *reader) tell(b registry.Batch) (err error) {
	if r.backlog.Behind(int64(r.delivered), int64(r.delivered+r.pending)) {
		b.Trouble = fmt.Errorf("stream %s: messages wait for more than %s to be read", r.feed.o.Stream, backlog.Limit)
	}
	if r.mayRemember, err = r.apply(b); err != nil {
		return fmt.Errorf("not applied: %w", err)
	}
	return nil
}
