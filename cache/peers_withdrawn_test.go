package cache_test

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A pausingCluster has one peer, which may be away, and whose memory keeps nothing.
type pausingCluster struct {
	recordingCluster
	peer      *cache.Cache
	away      atomic.Bool
	questions atomic.Int64
	published atomic.Int64
}

func (*pausingCluster) Owns(registry.Key) bool { return true }
func (*pausingCluster) Others() []uint64       { return []uint64{2} }

func (*pausingCluster) Copies(context.Context, registry.Ask) []registry.PeerCopy { return nil }

func (*pausingCluster) Await(context.Context, *registry.Invalidation, registry.Level) (registry.Confirmation, error) {
	return registry.Confirmation{}, nil
}

func (p *pausingCluster) Publish(inv *registry.Invalidation, _ bool) {
	p.published.Add(1)
	_ = p.peer.Invalidate(context.Background(), &registry.Invalidation{Mode: inv.Mode, Selectors: inv.Selectors}) // the test sees a failure
}

func (p *pausingCluster) CopiesOf(ctx context.Context, _ uint64, a registry.Ask) ([]registry.PeerCopy, bool) {
	p.questions.Add(1)
	if p.away.Load() {
		return nil, false
	}
	p.peer.Recall(ctx, a)
	cache.Squeeze(p.peer)
	if cp, ok := p.peer.Copy(a); ok {
		return []registry.PeerCopy{{Copy: cp}}, true
	}
	return nil, true
}

// A refusingOrigin has JSON, and answers 404 to the names with some text.
type refusingOrigin struct {
	*httpOrigin
	options mirror.Options
	refused string
}

func (o *refusingOrigin) Naming() *mirror.Options { return &o.options }

func (o *refusingOrigin) Lookup(ctx context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	plain, err := o.httpOrigin.Lookup(ctx, name, nil)
	if err != nil {
		return nil, err
	}
	status := http.StatusOK
	if strings.Contains(name, o.refused) {
		status = http.StatusNotFound
	}
	rec := o.options.NewRecord(name, status, http.Header{"Content-Type": {"application/json"}}, plain.Document, 0)
	rec.Wishes = plain.Wishes
	return rec, nil
}

func (o *refusingOrigin) mirror() cache.Registry {
	r := mirrorOf(o.httpOrigin)
	r.Source, r.Identity = o, strings.Join(o.options.Vary, " ")
	return r
}

func (o *refusingOrigin) get(ctx context.Context, c *cache.Cache, target, accept string) string {
	fields := mirror.Fields{{Name: "Accept", Value: accept}}
	name := string(o.options.AppendName(nil, target, fields))
	ctx, _ = o.options.NewTicket(ctx, name, fields)
	return response(ctx, c, request(name))
}

func TestAWithdrawalReachesAMemberThatWasAwayAndHasOtherSettings(t *testing.T) {
	const json, alsoXML = "application/json", "application/json, text/xml"
	for name, row := range map[string]struct {
		target, accept, refused string
		inOutage                string
		purges                  int64
	}{
		"an equal request":           {target: "/page", accept: json, refused: "page", inOutage: "error", purges: 1},
		"another Accept":             {target: "/page", accept: alsoXML, refused: "page", inOutage: "error", purges: 1},
		"only that Accept is denied": {target: "/page", accept: alsoXML, refused: "xml", inOutage: "one stale"},
		"an invented URL":            {target: "/invented", accept: json, refused: "invented", inOutage: "one stale"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				before := &refusingOrigin{httpOrigin: newOrigin(0), options: mirror.Options{Vary: []string{"Accept", "X-Zone"}}, refused: "nothing"}
				after := &refusingOrigin{httpOrigin: newOrigin(0), options: mirror.Options{Vary: []string{"Accept"}}, refused: row.refused}
				holder := openOver(t, newMapStore(), nil, before.mirror())
				defer closeCache(t, holder)
				cluster := &pausingCluster{recordingCluster: recordingCluster{synced: true}, peer: holder}
				witness := open(t, func(o *cache.Options) { o.Cluster = cluster }, after.mirror())
				before.get(t.Context(), holder, "/page", json)
				time.Sleep(time.Second)

				cluster.away.Store(true)
				after.get(t.Context(), witness, row.target, row.accept)
				time.Sleep(2 * time.Minute)
				cluster.away.Store(false)
				time.Sleep(time.Second)

				before.failsWith(errRefused)
				if got := before.get(t.Context(), holder, "/page", json); got != row.inOutage {
					t.Errorf("in an outage: %q, want %q", got, row.inOutage)
				}
				cluster.questions.Store(0)
				time.Sleep(time.Minute)
				if purges, further := cluster.published.Load(), cluster.questions.Load(); purges != row.purges || further != 0 {
					t.Errorf("%d purges and %d further questions, want %d and 0", purges, further, row.purges)
				}
			})
		})
	}
}
