package redis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/redis/rueidis"

	"github.com/edgecache/edgecache/registry"
)

// Holds implements [registry.Writer].
func (s *Source) Holds(name string) bool {
	_, ok := s.keyOf(name)
	return ok
}

// Shares implements [registry.Writer]. It goes by the addresses, so it does not know
// a server under two names.
func (s *Source) Shares(other registry.Writer) bool {
	o, ok := other.(*Source)
	return ok && o.options.Database == s.options.Database && o.options.Sentinel.Master == s.options.Sentinel.Master &&
		slices.ContainsFunc(s.addresses, func(a address) bool { return slices.Contains(o.addresses, a) })
}

// Writable implements [registry.Writer].
func (s *Source) Writable() bool { return s.options.Write }

// Write implements [registry.Writer]. A value becomes a string, whatever type the
// key had.
func (s *Source) Write(ctx context.Context, name string, w *registry.Write) (*registry.Record, error) {
	key, ok := s.keyOf(name)
	switch {
	case !s.Writable() || !ok:
		return nil, registry.ErrReadOnly
	case int64(len(w.Value)) > int64(s.options.MaxBytes):
		return nil, fmt.Errorf("%w: it has %d bytes; the most is max_bytes, which is %s", registry.ErrTooLarge, len(w.Value), s.options.MaxBytes)
	}
	client, err := s.link.get(ctx)
	if err != nil {
		return nil, s.failed(ctx, err)
	}
	defer client.calls.End()
	err = s.writeWith(ctx, client, key, w)
	if isDemoted(err) { // the server has refused the write, so it can be sent again
		select {
		case <-s.seekMaster(client):
		case <-ctx.Done():
		}
		if next, bad := s.link.get(ctx); bad == nil {
			defer next.calls.End()
			if next != client {
				err = s.writeWith(ctx, next, key, w)
			}
		}
	}
	if err != nil || w.Delete {
		return nil, err
	}
	return s.record(name, &value{kind: kindString, text: w.Value}, history{})
}

func (s *Source) writeWith(ctx context.Context, c rueidis.Client, key string, w *registry.Write) error {
	command, err := s.prepare(ctx, c, key, w)
	if err != nil {
		return err
	}
	return s.send(ctx, c, command, w)
}

// prepare returns the command for a write, once the key's server has answered a
// question. A command that gets no answer may have been run. So without that
// question, no write to a dead or frozen server could be said to have failed.
func (s *Source) prepare(ctx context.Context, c rueidis.Client, key string, w *registry.Write) (none rueidis.Completed, err error) {
	order := s.orderOf(ctx, c, key)
	if w.IfMatch != nil {
		seen, err := s.matching(ctx, c, key, w.IfMatch)
		if err != nil {
			return none, err
		}
		if order != nil {
			return order.direct(c, key, w, ifUnchanged, scriptArguments(w, seen)), nil
		}
		return c.B().Eval().Script(ifUnchanged).Numkeys(1).Key(key).Arg(scriptArguments(w, seen)...).Build(), nil
	}
	if err := c.Do(ctx, c.B().Type().Key(key).Build()).Error(); err != nil {
		return none, s.failed(ctx, s.check(c, err))
	}
	words := wordsOf(w)
	if order != nil {
		return order.direct(c, key, w, plainLua, words), nil
	}
	return c.B().Arbitrary(words[0]).Keys(key).Args(words[1:]...).Build(), nil
}

// wordsOf returns the command for a write, without the key. It has a copy of the
// value, because the client may still send it after the call has timed out.
func wordsOf(w *registry.Write) []string {
	if w.Delete {
		return []string{"DEL"}
	}
	words := []string{"SET", string(w.Value)}
	if w.TTL > 0 {
		words = append(words, "PX", strconv.FormatInt(max(w.TTL, time.Millisecond).Milliseconds(), 10))
	}
	switch {
	case w.IfAbsent:
		words = append(words, "NX")
	case w.IfPresent:
		words = append(words, "XX")
	}
	return words
}

// send sends a write once. The client repeats only what a server of a cluster has
// refused with the address of another one.
func (s *Source) send(ctx context.Context, c rueidis.Client, command rueidis.Completed, w *registry.Write) error {
	if err := ctx.Err(); err != nil {
		return s.failed(ctx, err)
	}
	result := c.Do(ctx, command)
	err := result.Error()
	_, refused := errors.AsType[*rueidis.RedisError](err)
	switch {
	case rueidis.IsRedisNil(err):
		return registry.ErrCondition
	case refused && !begins(err, unordered):
		return &registry.UpstreamError{Registry: s.options.Name, Err: explain(s.check(c, err))}
	case err != nil:
		return &registry.UpstreamError{Registry: s.options.Name, Err: unanswered{err}}
	}
	if deleted, _ := result.AsInt64(); w.Delete && w.IfPresent && deleted == 0 {
		return registry.ErrCondition
	}
	return nil
}

// unanswered is the error of a write that may have reached the server.
type unanswered struct{ error }

func (unanswered) Is(target error) bool { return target == registry.ErrWriteUnknown }
