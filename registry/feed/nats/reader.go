package nats

import (
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/internal/backlog"
)

// A reader reads a stream by one connection.
type reader struct {
	feed  *Feed
	conn  *connection
	apply func(registry.Batch) (remember bool, err error)

	stream      jetstream.Stream
	consumer    jetstream.Consumer
	bookmark    *bookmark
	whole       bool // the feed reads all messages of the stream
	keepsNewest bool // the stream deletes messages when there are newer ones with the same subject

	delivered   uint64 // how many messages the consumer has sent
	pending     uint64 // how many more it had when it last said so
	backlog     backlog.Meter
	mayRemember bool // what the last call of apply returned

	looked time.Time // when the stream was last looked at, see look
	read   uint64    // how far it had been read then
	end    uint64    // its last message then
	gap    bool      // since then, numbers were missing between messages
}

const (
	mostMessages = 1000 // of one request
	leastBytes   = 16 << 20
	beat         = time.Second // the server says so often that it is alive
	lookEvery    = time.Second
)

// fetch requests messages, and applies them as they come, until the request is
// fulfilled or nothing has come for two beats.
func (r *reader) fetch() error {
	before := r.delivered
	most := max(leastBytes, 2*int(r.conn.MaxPayload())) // a message that is larger than this would never come
	request, err := r.consumer.Fetch(mostMessages, jetstream.FetchMaxBytes(most), jetstream.FetchMaxWait(2*beat), jetstream.FetchHeartbeat(beat))
	if err != nil {
		return r.conn.explain("stream "+r.feed.o.Stream, err)
	}
	for more := true; more; {
		var list []jetstream.Msg
		if list, more = r.gather(request.Messages()); len(list) > 0 {
			if err := r.take(list); err != nil {
				return err
			}
		}
		if r.feed.at != r.bookmark.written && time.Since(r.looked) >= lookEvery {
			if err := r.look(); err != nil {
				return err
			}
		}
	}
	if err := request.Error(); err != nil || r.conn.ctx.Err() != nil {
		return r.conn.explain("stream "+r.feed.o.Stream, err)
	}
	if r.delivered-before == mostMessages {
		return nil
	}
	return r.rest(r.delivered == before)
}

// rest follows a request that ended by its time. If this process was held up, the
// client gives up a request whose messages are still on their way, and nobody else
// would notice that they are missing until there are others.
func (r *reader) rest(silent bool) error {
	info, err := r.consumer.Info(r.conn.ctx)
	if err != nil {
		return r.conn.explain("stream "+r.feed.o.Stream, err)
	}
	if info.Delivered.Consumer != r.delivered {
		return errMissed
	}
	r.pending = info.NumPending
	if !r.whole && info.NumPending == 0 { // up to the end that the stream had earlier, all else is for others
		r.feed.at.Sequence = max(r.feed.at.Sequence, r.end)
	}
	if silent {
		if err := r.tell(registry.Batch{}); err != nil {
			return err
		}
	}
	return r.look()
}

// gather waits for a message, but not for long, and returns it with those that
// have come by then. more is false if there will be no others.
func (r *reader) gather(from <-chan jetstream.Msg) (list []jetstream.Msg, more bool) {
	select {
	case m, ok := <-from:
		if !ok {
			return nil, false
		}
		list = append(list, m)
	case <-time.After(lookEvery):
		return nil, true
	case <-r.conn.ctx.Done():
		return nil, false
	}
	for {
		select {
		case m, ok := <-from:
			if !ok {
				return list, false
			}
			list = append(list, m)
		default:
			return list, true
		}
	}
}

var errMissed = errors.New("messages were lost on their way; they are read again")

// take applies messages.
func (r *reader) take(list []jetstream.Msg) error {
	messages := make([]feed.Message, len(list))
	at, gap := r.feed.at.Sequence, false
	for i, m := range list {
		meta, err := m.Metadata()
		if err != nil {
			return fmt.Errorf("message %s: %w", m.Subject(), err)
		}
		if r.delivered++; meta.Sequence.Consumer != r.delivered {
			return errMissed
		}
		gap = gap || meta.Sequence.Stream != at+1
		at, r.pending = meta.Sequence.Stream, meta.NumPending
		messages[i] = feed.Message{Key: []byte(keyOf(r.feed.o.Subject, m.Subject())), Value: m.Data(), Header: m.Headers().Get, Sent: meta.Timestamp}
	}
	b := r.feed.o.Mapper.Batch(messages)
	if gap && r.whole && !r.keepsNewest {
		b.Lost, b.DataError = true, fmt.Errorf("messages after %d: %w", r.feed.at.Sequence, errDeleted)
	}
	if err := r.tell(b); err != nil {
		return err
	}
	r.feed.at.Sequence, r.gap = at, r.gap || gap
	return nil
}

// look looks whether the stream has deleted messages that this feed has not read.
// If the feed reads a part of the stream, gaps between its messages do not tell
// that. Then the place is remembered.
func (r *reader) look() error {
	info, err := r.stream.Info(r.conn.ctx)
	if err != nil {
		return r.conn.explain("stream "+r.feed.o.Stream, err)
	}
	if err := r.feed.o.checkStream(&info.Config); err != nil {
		return err
	}
	if r.gap && !r.whole && !r.keepsNewest && info.State.FirstSeq > r.read+1 {
		lost := fmt.Errorf("messages %d to %d: %w", r.read+1, info.State.FirstSeq-1, errDeleted)
		if err := r.tell(registry.Batch{Lost: true, DataError: lost}); err != nil {
			return err
		}
	}
	return r.remember(info)
}

// remember notes what the stream was like, and moves the bookmark if what was
// read has reached the cluster.
func (r *reader) remember(info *jetstream.StreamInfo) error {
	r.looked, r.read, r.end, r.gap = time.Now(), r.feed.at.Sequence, info.State.LastSeq, false
	if !r.mayRemember {
		return nil
	}
	if err := r.bookmark.write(r.conn.ctx, r.feed.at); err != nil {
		return r.conn.explain("bucket "+r.feed.o.Bucket, err)
	}
	return nil
}
