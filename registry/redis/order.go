package redis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"

	"github.com/edgecache/edgecache/registry/feed"
)

// Redis itself keeps the order of the writes of a feed, in two keys for each slot of a
// cluster. A hash has the stamp of each key that was written or deleted lately, and a
// sorted set has when that was. Each write forgets up to two stamps that are older than
// the history, so neither grows beyond the keys that were written within one history.
// The hash's empty field is the floor, the highest stamp that was forgotten. A key
// without a stamp takes no write below it. Both keys expire with their last stamp, and
// the floor with them, so the ledger has another floor for all slots.

// orderPrefix begins these keys, which no registry serves or writes as values.
const orderPrefix = "edgecache//"

func isOrderKey(key string) bool { return strings.HasPrefix(key, orderPrefix) }

// noteLua defines note, which stores a stamp. KEYS are the key, the hash and the sorted
// set. The first ten digits of a stamp are seconds. A stamp that is ahead of the clock
// is kept longer, so that the floor stays behind the clock. If Redis has evicted the sorted
// set alone, note makes it anew. A user may lack the right to EXPIRE, which earlier releases
// did not need.
const noteLua = `
local function note(stamp, history)
  local now = tonumber(redis.call('TIME')[1])
  if redis.call('EXISTS', KEYS[3]) == 0 then
    for _, key in ipairs(redis.call('HKEYS', KEYS[2])) do
      if key ~= '' then redis.call('ZADD', KEYS[3], now, key) end
    end
  end
  redis.call('HSET', KEYS[2], KEYS[1], stamp)
  redis.call('ZADD', KEYS[3], math.max(now, tonumber(stamp:sub(1, 10))), KEYS[1])
  for _, key in ipairs(redis.call('ZRANGEBYSCORE', KEYS[3], 0, now - history - 1, 'LIMIT', 0, 2)) do
    local old = redis.call('HMGET', KEYS[2], key, '')
    if old[1] and old[1] > (old[2] or '') then redis.call('HSET', KEYS[2], '', old[1]) end
    redis.call('HDEL', KEYS[2], key)
    redis.call('ZREM', KEYS[3], key)
  end
  local last = tonumber(redis.call('ZRANGE', KEYS[3], -1, -1, 'WITHSCORES')[2])
  for i = 2, 3 do redis.pcall('EXPIRE', KEYS[i], last - now + history) end
end`

// applyLua returns a [feed.Outcome]. ARGV are the stamp, the history in seconds, the
// ledger's floor, and a command without its key. The value comes before its stamp: if Redis refuses the
// second step, the write is repeated, and not taken for done.
const applyLua = noteLua + `
local last = redis.call('HMGET', KEYS[2], KEYS[1], '')
if last[1] == ARGV[1] then return 0 end
if last[1] and last[1] > ARGV[1] then return 1 end
if not last[1] and ((last[2] or '') >= ARGV[1] or ARGV[3] >= ARGV[1]) then return 2 end
redis.call(ARGV[4], KEYS[1], unpack(ARGV, 5))
note(ARGV[1], ARGV[2])
return 0`

// Lookups share the connection, and wait behind at most this many writes of a feed.
const (
	mostPipelined = 200
	applyTimeout  = 5 * time.Second // for these
)

// An order is the [feed.Store] of a source.
type order struct {
	s       *Source
	history time.Duration
	tags    *slotTags

	announced atomic.Int64 // when Announce has to tell Redis again, in Unix ns
	entries   atomic.Int64 // how many the ledger has counted, as last seen
}

// Ordered returns the store to which a feed writes. Redis remembers the last write of
// each key for the longest history that was asked for. A call that lengthens
// [Source.History] must come before any other use of the source.
func (s *Source) Ordered(history time.Duration) feed.Store {
	if s.order == nil {
		s.order = &order{s: s, tags: newSlotTags()}
	}
	if history > s.order.history {
		s.order.history = history
	}
	return s.order
}

// History returns how long Redis remembers the last write of each key. It is 0 if no feed
// writes to these keys.
func (s *Source) History() time.Duration {
	if s.order == nil {
		return 0
	}
	return s.order.history
}

// keys returns the KEYS of a script that writes a key.
func (o *order) keys(key string) []string {
	slot := orderPrefix + o.tags.of(key)
	return []string{key, slot + "stamps", slot + "times"}
}

func (o *order) seconds() string { return strconv.FormatInt(int64(o.history/time.Second), 10) }

// Check implements [feed.Store].
func (o *order) Check(w feed.Write) error {
	switch most := o.s.options.MaxBytes; {
	case !o.s.Holds(w.Name):
		return errors.New("it does not begin with a prefix of the registry, or begins with " + orderPrefix)
	case int64(len(w.Value)) > int64(most):
		return fmt.Errorf("the value has %d bytes, and the registry's max_bytes is %s", len(w.Value), most)
	}
	return nil
}

// Apply implements [feed.Store].
func (o *order) Apply(ctx context.Context, writes []feed.Write) (outcomes []feed.Outcome, err error) {
	var newest feed.Stamp
	for _, w := range writes {
		newest = max(newest, w.Stamp)
	}
	floor, err := o.enter(ctx, newest)
	if err != nil {
		return nil, err
	}
	err = o.each(ctx, writes, func(c rueidis.Client, w feed.Write) rueidis.Completed {
		args := []string{string(w.Stamp), o.seconds(), floor, "DEL"}
		if !w.Delete {
			args = append(args[:3], "SET", rueidis.BinaryString(w.Value))
			if w.TTL > 0 {
				args = append(args, "PX", strconv.FormatInt(max(w.TTL.Milliseconds(), 1), 10))
			}
		}
		return c.B().Eval().Script(applyLua).Numkeys(3).Key(o.keys(w.Name)...).Arg(args...).Build()
	}, func(_ feed.Write, answer rueidis.RedisResult) error {
		n, err := answer.AsInt64()
		outcomes = append(outcomes, feed.Outcome(n))
		return err
	})
	return outcomes, err
}

// Overtaken implements [feed.Store].
func (o *order) Overtaken(ctx context.Context, writes []feed.Write) (overtaken []bool, err error) {
	err = o.each(ctx, writes, func(c rueidis.Client, w feed.Write) rueidis.Completed {
		return c.B().Hget().Key(o.keys(w.Name)[1]).Field(w.Name).Build()
	}, func(w feed.Write, answer rueidis.RedisResult) error {
		last, err := answer.ToString()
		overtaken = append(overtaken, feed.Stamp(last) > w.Stamp && !strings.HasSuffix(last, directTie))
		if rueidis.IsRedisNil(err) {
			return nil
		}
		return err
	})
	return overtaken, err
}

// each sends a command for each write, and reads the answers in their order. command gets
// the write with its key in place of the name.
func (o *order) each(ctx context.Context, writes []feed.Write,
	command func(rueidis.Client, feed.Write) rueidis.Completed, read func(feed.Write, rueidis.RedisResult) error) error {
	client, err := o.s.link.get(ctx)
	if err != nil {
		return o.s.failed(ctx, err)
	}
	defer client.calls.End()
	for part := range slices.Chunk(writes, mostPipelined) {
		commands := make([]rueidis.Completed, len(part))
		for i, w := range part {
			w.Name, _ = o.s.keyOf(w.Name) // Check has accepted it
			commands[i] = command(client, w)
		}
		call, cancel := context.WithTimeout(ctx, applyTimeout)
		answers := client.DoMulti(call, commands...)
		cancel()
		for i, answer := range answers {
			if err := read(part[i], answer); err != nil {
				return o.s.failed(ctx, o.s.check(client, err))
			}
		}
	}
	return nil
}
