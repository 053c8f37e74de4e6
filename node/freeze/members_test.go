package freeze_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/node/freeze"
	"github.com/edgecache/edgecache/registry"
)

// A partner is the only other member.
type partner struct {
	*node
	pieces atomic.Int64 // the large answers that it has given
	bytes  atomic.Int64 // of all its answers
}

func (*partner) Peers() []ownership.Peer {
	return []ownership.Peer{{ID: 1, Name: "two", Connected: true}}
}
func (*partner) Synced() bool { return true }

func (p *partner) Call(ctx context.Context, _ uint64, request []byte) ([]byte, error) {
	answer := p.Answer(ctx, 1, request)
	p.bytes.Add(int64(len(answer)))
	if len(answer) > 1<<20 {
		return nil, fmt.Errorf("an answer of %d bytes", len(answer))
	}
	if len(answer) > 100<<10 {
		p.pieces.Add(1)
	}
	return answer, nil
}

func TestALargeHistoryAndItsSnapshotTravelInPieces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		taker, holder := &partner{}, &partner{}
		taker.node, holder.node = startWith(t, vfs.NewMem(), false, freeze.Options{Members: holder}), startWith(t, vfs.NewMem(), false, freeze.Options{Members: taker})
		taker.Follow()
		holder.Follow()
		const services = 40
		for i := range services {
			var list []registry.Instance
			for range 2000 {
				list = append(list, registry.Instance{ID: rand.Text(), Health: registry.HealthPassing, Weight: 1, Endpoints: []registry.Endpoint{{Address: "192.0.2.1", Port: 80}}})
			}
			holder.source.Put(fmt.Sprint(i), list...)
			time.Sleep(time.Second)
			holder.want(fmt.Sprint(i), -1, "2000")
		}
		taker.freeze(registry.FreezeRequest{Wait: registry.LevelLocal})
		time.Sleep(time.Second)
		for i := range services {
			taker.want(fmt.Sprint(i), -1, "2000 frozen")
			holder.want(fmt.Sprint(i), -1, "2000 frozen")
		}
		if taker.pieces.Load() < 3 || holder.pieces.Load() < 3 {
			t.Errorf("the history had %d pieces, and the snapshot %d", holder.pieces.Load(), taker.pieces.Load())
		}
	})
}

func TestAMemberWhoseDiskFailsFollowsButDoesNotConfirm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		taker, sick := &partner{}, &partner{}
		taker.node, sick.node = startWith(t, vfs.NewMem(), false, freeze.Options{Members: sick}), startWith(t, vfs.NewMem(), false, freeze.Options{Members: taker})
		taker.Follow()
		sick.Follow()
		taker.put("web", 3)
		run := func(isDone bool) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if report, err := taker.Freeze(ctx, registry.FreezeRequest{}); err != nil || report.Done != isDone || (len(report.Pending) == 0) != isDone {
				t.Errorf("got %+v, %v; want done %v", report, err, isDone)
			}
			sick.want("web", -1, "3 frozen")
		}
		run(true)
		must(t, sick.Store.Close())
		run(false)
	})
}
