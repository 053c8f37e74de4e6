package redis

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/rueidis"

	"github.com/edgecache/edgecache/registry"
)

// A value is what a key had at one moment.
type value struct {
	server  server
	kind    string        // as the command TYPE says it; "none": there is no such key
	left    time.Duration // until the key expires; below 0: it does not
	text    []byte        // of a string; nobody may change it
	fields  map[string]string
	members []string // of a set or a list
}

const (
	kindNone   = "none"
	kindString = "string"
	kindHash   = "hash"
	kindSet    = "set"
	kindList   = "list"
)

// sampled is how many elements of a hash, set or list the server looks at to
// tell how large the whole is.
const sampled = 1000

// errTooLarge says that a value is above a limit. No more than the limit was loaded.
type errTooLarge struct {
	bytes    int64 // 0: not known
	elements int64 // set if these are too many
}

func (errTooLarge) Error() string { return "too large" }

// explain says by how much a value of this kind is too large.
func (e errTooLarge) explain(kind string, most registry.Size) string {
	switch {
	case e.elements > 0:
		return fmt.Sprintf("%s has %d elements; the most is %d, so spread them over several keys", kind, e.elements, mostElements)
	case e.bytes > 0:
		return fmt.Sprintf("%s has about %d bytes; the most is max_bytes, which is %s", kind, e.bytes, most)
	}
	return fmt.Sprintf("%s has more bytes than max_bytes, which is %s", kind, most)
}

// read reads a key. Short strings take one round trip. For all others it first
// asks for the type and the size, so that nothing is loaded that is too large.
func read(ctx context.Context, c rueidis.Client, key string, most int64) (*value, error) {
	for range mostChanges {
		v, size, err := readShort(ctx, c, key)
		switch {
		case errors.Is(err, errChanged):
			continue
		case err != nil:
			return v, err
		case v.text != nil || !readable(v.kind):
			return v, nil
		case size > most:
			return v, errTooLarge{bytes: size}
		}
		v, err = readLong(ctx, c, key, v.kind, most)
		if !errors.Is(err, errChanged) {
			return v, err
		}
	}
	return nil, errChanged
}

// mostChanges is how often a key may change its type while it is read.
const mostChanges = 3

var errChanged = errors.New("the key changes its type all the time")

func readable(kind string) bool {
	return kind == kindString || kind == kindHash || kind == kindSet || kind == kindList
}

// readShort reads the type and the size of a key, and a string if it is short.
func readShort(ctx context.Context, c rueidis.Client, key string) (v *value, size int64, err error) {
	b := c.B()
	v, got, err := transact(ctx, c, key, func() []rueidis.Completed {
		return []rueidis.Completed{b.Strlen().Key(key).Build(), b.Getrange().Key(key).Start(0).End(leastBytes - 1).Build()}
	})
	switch {
	case err != nil || !readable(v.kind):
		return v, 0, err
	case v.kind != kindString:
		size, err = measure(ctx, c, key, v.kind)
		return v, size, err
	}
	if size, err = got[0].AsInt64(); err == nil && size <= leastBytes {
		if v.text, err = textOf(got[1]); err == nil && int64(len(v.text)) != size {
			err = errChanged // it was read without a transaction
		}
	}
	return v, size, err
}

// leastElement is about the least memory that an element of a large hash, set or
// list takes once it is loaded.
const leastElement = 16

// measure returns about how many bytes a hash, set or list has. Some providers
// turn off the command MEMORY. Then the number of elements gives a lower bound.
func measure(ctx context.Context, c rueidis.Client, key, kind string) (int64, error) {
	b := c.B()
	command := map[string]string{kindHash: "HLEN", kindSet: "SCARD", kindList: "LLEN"}[kind]
	got := roundTrip(ctx, c, b.MemoryUsage().Key(key).Samples(sampled).Build(), b.Arbitrary(command).Keys(key).Build())
	count, uncounted := got[1].AsInt64()
	if count > mostElements {
		return 0, errTooLarge{elements: count}
	}
	size, err := got[0].AsInt64()
	if rueidis.IsRedisNil(err) {
		return 0, nil // the key is gone, and the next read finds that out
	} else if _, refused := errors.AsType[*rueidis.RedisError](err); !refused {
		return size, err
	}
	if begins(uncounted, "WRONGTYPE") {
		return 0, errChanged
	}
	return count * leastElement, uncounted
}

// readLong reads the whole of a key that has the given type.
func readLong(ctx context.Context, c rueidis.Client, key, kind string, most int64) (*value, error) {
	b := c.B()
	v, got, err := transact(ctx, c, key, func() []rueidis.Completed {
		switch kind {
		case kindString:
			return []rueidis.Completed{b.Getrange().Key(key).Start(0).End(most).Build()}
		case kindHash:
			return []rueidis.Completed{b.Hgetall().Key(key).Build()}
		case kindSet:
			return []rueidis.Completed{b.Smembers().Key(key).Build()}
		}
		return []rueidis.Completed{b.Lrange().Key(key).Start(0).Stop(-1).Build()}
	})
	switch {
	case err != nil:
		return nil, err
	case v.kind == kindNone:
		return v, nil
	case v.kind != kind:
		return nil, errChanged
	case trimmed(got[0]):
		return v, errTooLarge{}
	}
	switch kind {
	case kindString:
		v.text, err = textOf(got[0])
	case kindHash:
		v.fields, err = got[0].AsStrMap()
	default:
		v.members, err = got[0].AsStrSlice()
	}
	if size := v.size(); err == nil && size > most {
		return v, errTooLarge{bytes: size}
	}
	return v, err
}

// textOf returns a string, which is never nil.
func textOf(m rueidis.RedisMessage) ([]byte, error) {
	text, err := m.AsBytes()
	if text == nil {
		text = []byte{}
	}
	return text, err
}

func (v *value) size() int64 {
	n := len(v.text)
	for name, text := range v.fields {
		n += len(name) + len(text)
	}
	for _, text := range v.members {
		n += len(text)
	}
	return int64(n)
}
