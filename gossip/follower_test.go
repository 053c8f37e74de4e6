package gossip_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

type follower struct {
	lease time.Duration

	mu       sync.Mutex // protects the fields below
	records  []string
	standing protocol.Standing
}

func (*follower) Begin(protocol.Past)                               {}
func (*follower) Dropped(protocol.Past)                             {}
func (*follower) Raised(protocol.Raise)                             {}
func (*follower) KeepsFrom(protocol.EpochID) (uint64, bool)         { return 0, false }
func (f *follower) Terms(time.Duration) (offer, hold time.Duration) { return f.lease, f.lease }

func (*follower) AwaitLeaves(protocol.RecordID) func(context.Context) (string, error) {
	return func(context.Context) (string, error) { return "", context.DeadlineExceeded }
}

func (f *follower) Applied(records []protocol.Record) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range records {
		f.records = append(f.records, r.ID.String())
	}
}

func (f *follower) Stand(read func() protocol.Standing) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.standing = read()
}

func TestAFollowerLearnsAllRecordsAndTheLeasesOfOtherMembers(t *testing.T) {
	t.Parallel()
	followers, next := []*follower{{lease: 10 * time.Second}, {lease: time.Minute}}, 0
	members := clusterWith(t, func(o *gossip.Options) { o.Follower, next = followers[next], next+1 }, "a", "b")
	c, err := members[0].invalidate(registry.LevelFleet)
	if err == nil || len(c.Confirmed) != 2 || !slices.Equal(c.Pending, []string{registry.PendingLeaves}) {
		t.Errorf("while leases still run: %+v, %v", c, err)
	}
	for _, f := range followers {
		testkit.Until(t, "the record and the terms of both", func() bool {
			f.mu.Lock()
			defer f.mu.Unlock()
			return slices.Contains(f.records, c.ID) && f.standing.Lease == 10*protocol.Second && f.standing.Hold == 60*protocol.Second
		})
	}
}
