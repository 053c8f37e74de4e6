package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry/internal/backlog"
)

const (
	measureEvery = time.Second
	// listTimeout is shorter than callTimeout, since one broker that hangs must not
	// hold up the partitions of the others for long.
	listTimeout = 3 * time.Second
)

// A span is what a partition has.
type span struct {
	first, end int64
	settled    int64 // where transactions that are not finished begin; else end
}

// A bound is an offset that ListOffsets can be asked for.
type bound struct {
	timestamp int64
	isolation int8
}

var (
	boundFirst   = bound{timestamp: -2}
	boundSettled = bound{timestamp: -1, isolation: 1}
	boundEnd     = bound{timestamp: -1}
)

var errNoLeader = errors.New("it has no leader")

// spansOf returns the spans of the partitions that can be read. The error is about
// the others.
func spansOf(ctx context.Context, client *kgo.Client, topics kadm.TopicDetails) (map[part]span, error) {
	var parts []part
	failed := map[part]error{}
	topics.EachPartition(func(d kadm.PartitionDetail) {
		if p := (part{d.Topic, d.Partition}); d.Leader < 0 {
			failed[p] = errNoLeader
		} else {
			parts = append(parts, p)
		}
	})
	// What is missing before the first offset counts as lost, so the end is asked for
	// last: it only grows.
	first := offsetsOf(ctx, client, boundFirst, parts, failed)
	settled := offsetsOf(ctx, client, boundSettled, slices.Collect(maps.Keys(first)), failed)
	spans := map[part]span{}
	for p, end := range offsetsOf(ctx, client, boundEnd, slices.Collect(maps.Keys(settled)), failed) {
		spans[p] = span{first: first[p], settled: settled[p], end: end}
	}
	return spans, summary(failed)
}

// offsetsOf returns an offset of each partition, or adds the reason to failed. The
// calls of kadm ask for whole topics, and wait for partitions without a leader.
func offsetsOf(ctx context.Context, client *kgo.Client, of bound, parts []part, failed map[part]error) map[part]int64 {
	byTopic := map[string][]kmsg.ListOffsetsRequestTopicPartition{}
	for _, p := range parts {
		asked := kmsg.NewListOffsetsRequestTopicPartition()
		asked.Partition, asked.Timestamp = p.partition, of.timestamp
		byTopic[p.topic] = append(byTopic[p.topic], asked)
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel = of.isolation
	for topic, list := range byTopic {
		req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: topic, Partitions: list})
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	offsets, unanswered := map[part]int64{}, errNoLeader
	for _, shard := range client.RequestSharded(ctx, req) {
		if shard.Err != nil {
			unanswered = shard.Err
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, got := range t.Partitions {
				if p := (part{t.Topic, got.Partition}); got.ErrorCode != 0 {
					failed[p] = explain(kerr.ErrorForCode(got.ErrorCode))
				} else {
					offsets[p] = got.Offset
				}
			}
		}
	}
	for _, p := range parts {
		if _, ok := offsets[p]; !ok && failed[p] == nil {
			failed[p] = unanswered
		}
	}
	return offsets
}

// summary returns for each topic the error of its first partition, and how many
// others have one.
func summary(failed map[part]error) error {
	var errs []error
	count := map[string]int{}
	for p := range failed {
		count[p.topic]++
	}
	for _, p := range slices.SortedFunc(maps.Keys(failed), func(a, b part) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition))
	}) {
		switch n := count[p.topic]; {
		case n == 1:
			errs = append(errs, fmt.Errorf("%s: %w", p, failed[p]))
		case n > 1:
			errs = append(errs, fmt.Errorf("%s and %d more: %w", p, n-1, failed[p]))
		}
		delete(count, p.topic)
	}
	return errors.Join(errs...)
}

var errBehind = fmt.Errorf("messages wait for more than %s to be read, maybe behind an open transaction", backlog.Limit)

// measure notes the partitions whose messages wait to be read, until ctx ends. A poll
// that brings nothing does not tell a quiet partition from one that is held up.
func (s *session) measure(ctx context.Context) {
	meters := map[part]*backlog.Meter{}
	s.mu.Lock()
	for p := range s.places {
		meters[p] = &backlog.Meter{}
	}
	s.mu.Unlock()
	parts := slices.Collect(maps.Keys(meters))
	for retry.Sleep(ctx, measureEvery) == nil {
		failed, behind := map[part]error{}, map[part]error{}
		ends := offsetsOf(ctx, s.client, boundEnd, parts, failed)
		s.mu.Lock()
		for p, m := range meters {
			read, end := s.places[p].next, ends[p]
			if failed[p] != nil { // it may have a message
				end = read + 1
			}
			if m.Behind(read, end) {
				behind[p] = cmp.Or(failed[p], errBehind)
			}
		}
		s.behind = summary(behind)
		s.mu.Unlock()
	}
}
