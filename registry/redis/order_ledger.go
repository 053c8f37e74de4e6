package redis

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/rueidis"

	"github.com/edgecache/edgecache/registry/feed"
)

// The ledger is a small hash that outlasts the stamps. It has the highest stamp of each sixteenth
// of the history, under the second at which that begins. Once stamps of that time may have expired,
// the highest becomes the floor, which is the empty field. The field n counts the entries.
const ledgerKey = orderPrefix + "ledger"

// ledgerOutlasts is how much longer than the stamps an unused ledger stays. Kafka keeps messages for
// a week by default, so little can be replayed after that.
const ledgerOutlasts = 30 * 24 * time.Hour

// enterLua returns the floor and the count. ARGV are the newest stamp that is about to be written or
// nothing for the present time, the history, and the ledger's TTL in seconds.
const enterLua = `
local time, stamp, history = redis.call('TIME'), ARGV[1], tonumber(ARGV[2])
local now, floor = tonumber(time[1]), redis.call('HGET', KEYS[1], '') or ''
if stamp == '' then stamp = (now + 1) .. '' end
for _, field in ipairs(redis.call('HKEYS', KEYS[1])) do
  if (tonumber(field) or now) + history < now then
    local highest = redis.call('HGET', KEYS[1], field)
    if highest > floor then floor = highest end
    redis.call('HSET', KEYS[1], '', floor)
    redis.call('HDEL', KEYS[1], field)
  end
end
local at = math.max(now, tonumber(stamp:sub(1, 10)))
at = at - at % math.ceil(history / 16)
if stamp > (redis.call('HGET', KEYS[1], at) or '') then redis.call('HSET', KEYS[1], at, stamp) end
local n = (redis.call('HGET', KEYS[1], 'n') or 0) + 1
redis.call('HSET', KEYS[1], 'n', n)
redis.pcall('EXPIRE', KEYS[1], ARGV[3])
return {floor, n .. ''}`

func (o *order) enterCommand(c rueidis.Client, newest feed.Stamp) rueidis.Completed {
	ttl := strconv.FormatInt(int64((o.history+ledgerOutlasts)/time.Second), 10)
	return c.B().Eval().Script(enterLua).Numkeys(1).Key(ledgerKey).Arg(string(newest), o.seconds(), ttl).Build()
}

// enter tells the ledger of the newest stamp of a batch, and returns the floor.
func (o *order) enter(ctx context.Context, newest feed.Stamp) (floor string, err error) {
	c, err := o.s.link.get(ctx)
	if err != nil {
		return "", o.s.failed(ctx, err)
	}
	defer c.calls.End()
	call, cancel := context.WithTimeout(ctx, applyTimeout)
	defer cancel()
	before := o.entries.Load()
	said, err := c.Do(call, o.enterCommand(c, newest)).AsStrSlice()
	if err == nil && len(said) != 2 {
		err = errIncomplete
	}
	if err != nil {
		return "", o.s.failed(ctx, o.s.check(c, err))
	}
	n, _ := strconv.ParseInt(said[1], 10, 64)
	if o.entries.Store(n); n <= before {
		o.s.options.Logger.Warn("redis has lost writes of a feed, or evicted their order; to repeat the messages, reset the offsets of the group",
			"registry", o.s.options.Name, "batches", before-n+1)
	}
	return said[0], nil
}

// feedsKey is a hash with the history in seconds for each prefix below which a feed writes. From it,
// a node learns that its writes need stamps, although it lacks the feed.
const feedsKey = orderPrefix + "feeds"

// announceLua takes the history and the prefixes.
const announceLua = `
for i = 2, #ARGV do redis.call('HSET', KEYS[1], ARGV[i], ARGV[1]) end
if redis.call('TTL', KEYS[1]) < tonumber(ARGV[1]) then redis.pcall('EXPIRE', KEYS[1], ARGV[1]) end`

// announceEvery is well below the shortest history.
const announceEvery = 5 * time.Second

// Announce implements [feed.Store].
func (o *order) Announce(ctx context.Context) {
	if time.Now().UnixNano() < o.announced.Load() {
		return
	}
	defer func() { o.announced.Store(time.Now().Add(announceEvery).UnixNano()) }()
	ctx, cancel := context.WithTimeout(ctx, o.s.options.Timeout)
	defer cancel()
	prefixes := o.s.prefixes
	if len(prefixes) == 0 {
		prefixes = []string{""}
	}
	if c, err := o.s.link.get(ctx); err == nil { // the next write reports what fails
		defer c.calls.End()
		_ = o.s.check(c, c.Do(ctx, c.B().Eval().Script(announceLua).Numkeys(1).Key(feedsKey).Arg(o.seconds()).Arg(prefixes...).Build()).Error())
	}
}

// A foreignOrder is what a source knows of feeds that only other nodes have.
type foreignOrder struct {
	mu      sync.Mutex // protects the fields below
	tags    *slotTags  // nil: no such feed was found yet
	refused time.Time  // when Redis last refused this user a part in the order
}

// orderOf returns the order in which a direct write of a key takes part, or nil. It enters the write
// in the ledger. That may lie on another server of a cluster, whose failure must not fail the write.
func (s *Source) orderOf(ctx context.Context, c rueidis.Client, key string) *order {
	if c.Mode() == rueidis.ClientModeCluster {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.options.Timeout/2)
		defer cancel()
	}
	if s.order != nil {
		c.Do(ctx, s.order.enterCommand(c, ""))
		return s.order
	}
	f := &s.foreign
	f.mu.Lock()
	refused := time.Since(f.refused) < tryEvery
	f.mu.Unlock()
	if refused {
		return nil
	}
	o := &order{s: s}
	feeds, err := c.Do(ctx, c.B().Hgetall().Key(feedsKey).Build()).AsStrMap()
	for prefix, text := range feeds {
		if strings.HasPrefix(key, prefix) {
			o.history = max(o.history, seconds(text))
		}
	}
	if o.history > 0 {
		err = c.Do(ctx, o.enterCommand(c, "")).Error()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, said := errors.AsType[*rueidis.RedisError](err); said && !isDemoted(err) {
		f.refused = time.Now()
	}
	if err != nil || o.history == 0 {
		return nil
	}
	if f.tags == nil {
		f.tags = newSlotTags()
	}
	o.tags = f.tags
	return o
}
