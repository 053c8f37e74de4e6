package kafka

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

const (
	keepEvery   = 500 * time.Millisecond // how often to ask the brokers, and to commit
	retryEvery  = 10 * time.Second       // how often to try again to read what cannot be read
	commitLimit = time.Second            // for the last commit, which holds up whatever ends the session

	// Kafka forgets an offset after some days without a commit, even while
	// somebody reads the partition and there are no messages.
	renewEvery = time.Hour
)

// keep commits places, and returns when the session must end.
func (s *session) keep(ctx context.Context) error {
	committed := s.commit(ctx, nil) // at once, or a group would begin anew if the node died now
	began := time.Now()
	renew := began
	tick := time.NewTicker(keepEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), commitLimit)
			defer cancel()
			s.commit(ctx, committed)
			return nil
		}
		if time.Since(renew) > renewEvery {
			committed, renew = nil, time.Now()
		}
		round, cancel := context.WithTimeout(ctx, callTimeout)
		committed = s.commit(round, committed)
		err := s.changed(round, time.Since(began) > retryEvery)
		cancel()
		if err != nil {
			return err
		}
	}
}

// changed returns an error if the session must end: the partitions are others,
// or no broker answers.
func (s *session) changed(ctx context.Context, retry bool) error {
	topics, err := s.f.list(ctx, s.brokers)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !maps.Equal(stateOf(topics), s.topics) || retry && s.missing != nil {
		return errMoved
	}
	return nil
}

// commit commits the places that differ from those that are committed, and
// returns what is committed then.
func (s *session) commit(ctx context.Context, committed map[part]place) map[part]place {
	s.mu.Lock()
	places := maps.Clone(s.places)
	settled := s.settled
	s.mu.Unlock()
	var offsets kadm.Offsets
	for p, at := range places {
		if committed[p] != at {
			offsets.Add(at.offset(p))
		}
	}
	if !settled || len(offsets) == 0 {
		return committed
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err := s.brokers.CommitAllOffsets(ctx, s.f.o.Group, offsets)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refused = nil; err != nil {
		s.refused = fmt.Errorf("group %s: offsets cannot be committed: %w", s.f.o.Group, explain(err))
		return committed
	}
	return places
}
