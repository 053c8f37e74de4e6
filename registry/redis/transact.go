package redis

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/redis/rueidis"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// transact runs commands on a key together with TYPE and PTTL, so that all
// answers are about the same moment. The commands may fail because the key has
// another type. It may call commands twice, because each can be sent only once.
func transact(ctx context.Context, c rueidis.Client, key string, commands func() []rueidis.Completed) (*value, []rueidis.RedisMessage, error) {
	all := func() []rueidis.Completed {
		return append([]rueidis.Completed{c.B().Type().Key(key).Build(), c.B().Pttl().Key(key).Build()}, commands()...)
	}
	asked := time.Now()
	info, got, err := atomically(ctx, c, all())
	if begins(err, "OOM") { // a full Redis 7.0 queues no command, although it would run a read
		info, got, err = inTurn(ctx, c, key, all())
	}
	if err != nil {
		return nil, nil, err
	}
	v := &value{server: parseServer(info)}
	v.server.asked = asked
	if v.kind, err = got[0].ToString(); err != nil {
		return nil, nil, err
	}
	left, err := got[1].AsInt64()
	v.left = time.Duration(left) * time.Millisecond
	return v, got[2:], err
}

var errIncomplete = errors.New("the answer is not complete")

// atomically runs commands in a transaction. INFO stays outside, because the user
// may lack the right to it, which would end the transaction.
func atomically(ctx context.Context, c rueidis.Client, commands []rueidis.Completed) (info string, got []rueidis.RedisMessage, err error) {
	b := c.B()
	results := roundTrip(ctx, c, slices.Concat(
		[]rueidis.Completed{b.Info().Section("replication").Build(), b.Multi().Build()}, commands, []rueidis.Completed{b.Exec().Build()})...)
	for _, r := range results[1:] { // the first error is the reason for that of EXEC
		if err := r.Error(); err != nil {
			return "", nil, err
		}
	}
	got, err = results[len(results)-1].ToArray()
	if err == nil && len(got) != len(commands) {
		err = errIncomplete
	}
	info, _ = results[0].ToString()
	return info, got, err
}

// inTurn runs commands without a transaction. The first is TYPE, and it is repeated
// at the end: a key that was deleted in between would look like an empty one.
func inTurn(ctx context.Context, c rueidis.Client, key string, commands []rueidis.Completed) (info string, got []rueidis.RedisMessage, err error) {
	b := c.B()
	results := roundTrip(ctx, c, append(commands, b.Type().Key(key).Build(), b.Info().Section("replication").Build())...)
	for _, r := range results[:len(results)-1] {
		m, err := r.ToMessage()
		if err != nil && !begins(err, "WRONGTYPE") {
			return "", nil, err
		}
		got = append(got, m)
	}
	before, _ := got[0].ToString()
	if after, _ := got[len(commands)].ToString(); after != before {
		return "", nil, errChanged
	}
	info, _ = results[len(results)-1].ToString()
	return info, got[:len(commands)], nil
}

// roundTrip sends commands together, as one call for the registry's rate and counter.
func roundTrip(ctx context.Context, c rueidis.Client, commands ...rueidis.Completed) []rueidis.RedisResult {
	outbound.Pace(ctx)
	return c.DoMulti(ctx, commands...)
}
