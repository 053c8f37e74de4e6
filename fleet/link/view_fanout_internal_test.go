package link

import (
	"encoding/binary"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/registry"
)

func TestAFanOutWaitsForASiteThatIsFarAwayButOnlyOnceForOneThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := Pipe(PipeOptions{Parent: Split{}, Leaf: Split{}})
		defer l.Close()
		site := &session{conn: l.AtParent, pass: &access.Pass{}, peer: Peer{Name: "site"}}
		site.said.Store(&Report{Synced: true, IsParent: true})
		p := &Parent{sessions: map[leafID][]*session{{}: {site}}}
		expect := func(want string) {
			t.Helper()
			began := time.Now()
			got := p.fanOut(t.Context(), question{registry.FleetQuery{Limit: 9}, viewLimit})
			if got := fmt.Sprint(time.Since(began), got.Totals.Leaves, got.Totals.Problems, got.Missing); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
		time.AfterFunc(2500*time.Millisecond, site.settle)
		time.AfterFunc(5*time.Second, func() {
			p.fanOuts.deliver(site, withJSON(binary.BigEndian.AppendUint64(nil, 1), page{Totals: registry.FleetTotals{Leaves: 3}}))
		})
		expect("5s 4 0 []")
		expect("4.5s 1 1 [site]")
		expect("0s 1 1 [site]")
	})
}
