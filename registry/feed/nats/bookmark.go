package nats

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go/jetstream"
)

// A place says up to which message a stream was read.
type place struct {
	Created  string `json:"created"` // when the stream was: one that is created anew begins again with 1
	Sequence uint64 `json:"sequence"`
}

// lost returns why a stream may no longer have all that follows the place, or nil
// if it has. end is the end of the stream, and first its first message.
func (p place) lost(end place, first uint64) error {
	switch {
	case p == place{}:
		return errors.New("no position in the stream is stored")
	case p.Created != end.Created:
		return errors.New("the stream was created anew")
	case p.Sequence > end.Sequence:
		return fmt.Errorf("the stream ends with message %d, and %d was read", end.Sequence, p.Sequence)
	case first > p.Sequence+1:
		return fmt.Errorf("messages %d to %d: %w", p.Sequence+1, first-1, errDeleted)
	}
	return nil
}

var errDeleted = errors.New("deleted before they were read")

// A bookmark is a place that survives this node: a key in a key-value bucket.
//
// A durable consumer would remember its place, too. But it shares its messages
// among all who read from it, and so a node that is cut off from the cluster, and
// reads for itself, would take some away from the others.
type bookmark struct {
	bucket   jetstream.KeyValue
	key      string
	revision uint64 // of what this node wrote last; 0: nothing yet
	written  place
}

// openBookmark creates the bucket if it is missing.
func openBookmark(ctx context.Context, js jetstream.JetStream, o *Options, replicas int) (*bookmark, error) {
	bucket, err := js.KeyValue(ctx, o.Bucket)
	if errors.Is(err, jetstream.ErrBucketNotFound) {
		bucket, err = js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: o.Bucket, Replicas: replicas,
			Description: "how far edgecache has read streams"})
		if errors.Is(err, jetstream.ErrBucketExists) { // another node was faster
			bucket, err = js.KeyValue(ctx, o.Bucket)
		}
	}
	return &bookmark{bucket: bucket, key: o.group()}, err
}

// read returns the remembered place, or the zero place if there is none that can
// be read.
func (b *bookmark) read(ctx context.Context) (p place, err error) {
	entry, err := b.bucket.Get(ctx, b.key)
	if errors.Is(err, jetstream.ErrKeyNotFound) || errors.Is(err, jetstream.ErrKeyDeleted) {
		return place{}, nil
	}
	if err == nil && json.Unmarshal(entry.Value(), &p) != nil {
		return place{}, nil
	}
	return p, err
}

// write remembers a place. The first time it takes the key over. If somebody else
// has written since, that is an error: either another node of the cluster reads
// now, or another cluster uses the same key, and would skip what this one has
// read.
func (b *bookmark) write(ctx context.Context, p place) error {
	if p == b.written {
		return nil
	}
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	if b.revision == 0 {
		b.revision, err = b.bucket.Put(ctx, b.key, text)
	} else {
		b.revision, err = b.bucket.Update(ctx, b.key, text, b.revision)
	}
	if errors.Is(err, jetstream.ErrKeyRevisionMismatch) {
		return fmt.Errorf("another node remembers its place as %s, too; if that is one of another cluster, give each cluster its own group", b.key)
	}
	b.written = p
	return err
}
