package cache_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/cache/cachetest"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A pausingCluster has one peer, which may be away, and whose memory keeps nothing.
type pausingCluster struct {
	recordingCluster
	peer      *cache.Cache
	away      atomic.Bool
	frozen    atomic.Bool // it leaves questions unanswered, though it is connected
	questions atomic.Int64
	published atomic.Int64
}

func (*pausingCluster) Owns(registry.Key) bool { return true }
func (*pausingCluster) Others() []uint64       { return []uint64{2} }

func (p *pausingCluster) Publish(inv *registry.Invalidation, _ bool) {
	p.published.Add(1)
	_ = p.peer.Invalidate(context.Background(), &registry.Invalidation{Mode: inv.Mode, Selectors: inv.Selectors}) // the test sees a failure
}

func (p *pausingCluster) CopiesOf(ctx context.Context, _ uint64, a registry.Ask) ([]registry.PeerCopy, bool) {
	p.questions.Add(1)
	if p.frozen.Load() {
		<-ctx.Done()
		return nil, false
	}
	time.Sleep(10 * time.Millisecond)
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
	cachetest.Origin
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
	r.Source, r.Origin, r.Identity = o, o, strings.Join(o.options.Vary, " ")
	return r
}

func (o *refusingOrigin) get(ctx context.Context, c *cache.Cache, target, accept string, further ...mirror.Field) string {
	fields := append(mirror.Fields{{Name: "Accept", Value: accept}}, further...)
	name := string(o.options.AppendDigest(o.options.AppendName(nil, target, fields), fields))
	ctx, _ = o.options.NewTicket(ctx, name, fields)
	return response(ctx, c, request(name))
}

func TestAnImplicitPurgeReachesAMemberThatWasAwayAndHasOtherSettings(t *testing.T) {
	const json, alsoXML = "application/json", "application/json, text/xml"
	for name, row := range map[string]struct {
		target, accept, refused string
		inOutage                string
		purges                  int64
	}{
		"an equal request":           {target: "/page", accept: json, refused: "page", inOutage: "error", purges: 1},
		"another Accept":             {target: "/page", accept: alsoXML, refused: "page", inOutage: "error", purges: 1},
		"only that Accept is denied": {target: "/page", accept: alsoXML, refused: "xml", inOutage: "error", purges: 1}, // nobody repeats the request
		"an invented URL":            {target: "/invented", accept: json, refused: "invented", inOutage: "one stale"},
	} {
		run := func(t *testing.T, restarts bool) {
			synctest.Test(t, func(t *testing.T) {
				before := &refusingOrigin{httpOrigin: newOrigin(0), options: mirror.Options{Vary: []string{"Accept", "X-Zone"}}, refused: "nothing"}
				after := &refusingOrigin{httpOrigin: newOrigin(0), options: mirror.Options{Vary: []string{"Accept"}}, refused: row.refused}
				holder := openOver(t, newStore(t), nil, before.mirror())
				defer closeCache(t, holder)
				cluster := &pausingCluster{recordingCluster: recordingCluster{synced: true}, peer: holder}
				disk, joined := newStore(t), func(o *cache.Options) { o.Members = cluster }
				witness := openOver(t, disk, joined, after.mirror())
				defer func() { closeCache(t, witness) }()
				before.get(t.Context(), holder, "/page", json)
				time.Sleep(time.Second)

				cluster.away.Store(true)
				after.get(t.Context(), witness, row.target, row.accept)
				if restarts {
					synctest.Wait()
					closeCache(t, witness)
					witness = openOver(t, disk, joined, after.mirror())
				}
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
				if kept, _ := disk.Identity("/withdrawals"); kept != "" {
					t.Errorf("the disk still has %s", kept)
				}
			})
		}
		t.Run(name, func(t *testing.T) { run(t, false) })
		t.Run(name+", and a restart", func(t *testing.T) { run(t, true) })
	}
}

func TestAnImplicitPurgeForATenantOutlastsACrashWithoutItsSecrets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const json = "application/json"
		blue, green := mirror.Field{Name: "X-Tenant", Value: "blue"}, mirror.Field{Name: "X-Tenant", Value: "green"}
		before := &refusingOrigin{httpOrigin: newOrigin(0), options: mirror.Options{Vary: []string{"Accept"}}, refused: "nothing"}
		after := &refusingOrigin{httpOrigin: newOrigin(0), options: before.options, refused: "page"}
		holder := openOver(t, newStore(t), nil, before.mirror())
		defer closeCache(t, holder)
		before.get(t.Context(), holder, "/page", json, blue)
		before.get(t.Context(), holder, "/page", json, green)
		before.get(t.Context(), holder, "/page", json)
		time.Sleep(time.Second)

		cluster := &pausingCluster{recordingCluster: recordingCluster{synced: true}, peer: holder}
		cluster.away.Store(true)
		disk, joined := newStore(t), func(o *cache.Options) { o.Members = cluster }
		witness := openOver(t, disk, joined, after.mirror())
		after.get(t.Context(), witness, "/page", json, blue)
		after.get(t.Context(), witness, "/page?access_token=sesame", json)
		time.Sleep(2 * time.Second)
		kept, _ := disk.Identity("/withdrawals")
		if strings.Contains(kept, "blue") || strings.Contains(kept, "sesame") {
			t.Errorf("the disk has %s", kept)
		}
		closeCache(t, witness)

		crashed := newStore(t)
		if err := crashed.SetIdentity("/withdrawals", kept); err != nil {
			t.Fatal(err)
		}
		defer closeCache(t, openOver(t, crashed, joined, after.mirror()))
		cluster.away.Store(false)
		time.Sleep(time.Second)
		before.failsWith(errRefused)
		got := []string{before.get(t.Context(), holder, "/page", json, blue), before.get(t.Context(), holder, "/page", json, green), before.get(t.Context(), holder, "/page", json)}
		if want := []string{"error", "one stale", "one stale"}; !slices.Equal(got, want) {
			t.Errorf("in an outage, two tenants and a client without one get %q, want %q", got, want)
		}
	})
}

func TestManyImplicitPurgesReachTheDiskAndAReturningMemberWithinASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const json, count = "application/json", 1500
		before := &refusingOrigin{httpOrigin: newOrigin(0), options: mirror.Options{Vary: []string{"Accept"}}, refused: "nothing"}
		after := &refusingOrigin{httpOrigin: newOrigin(0), options: before.options, refused: "page"}
		holder := open(t, nil, before.mirror())
		cluster := &pausingCluster{recordingCluster: recordingCluster{synced: true}, peer: holder}
		cluster.frozen.Store(true)
		disk, joined := newStore(t), func(o *cache.Options) { o.Members = cluster }
		witness := openOver(t, disk, joined, after.mirror())
		for i := range count {
			after.get(t.Context(), witness, fmt.Sprint("/page/", i), json)
			time.Sleep(2 * time.Millisecond)
		}
		time.Sleep(time.Second)
		if kept, _ := disk.Identity("/withdrawals"); strings.Count(kept, "page/") != count {
			t.Errorf("the disk has %d of %d questions", strings.Count(kept, "page/"), count)
		}
		closeCache(t, witness)

		cluster.frozen.Store(false)
		defer closeCache(t, openOver(t, disk, joined, after.mirror()))
		time.Sleep(time.Second)
		if kept, _ := disk.Identity("/withdrawals"); kept != "" {
			t.Errorf("%d questions are left", strings.Count(kept, "page/"))
		}
	})
}
