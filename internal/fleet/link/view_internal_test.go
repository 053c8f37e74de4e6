package link

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestTheLongestPageFitsIntoAFrame(t *testing.T) {
	long := strings.Repeat(`"`, 2000)
	from := page{Totals: registry.FleetTotals{Leaves: 1 << 30}}
	for range 2 * registry.MostFleetRows {
		from.Missing = append(from.Missing, long)
		from.Leaves = append(from.Leaves, registry.LeafStatus{
			ID: long, Name: long, Parent: long, Address: long, Token: long, Zone: long, Version: long, Problems: []string{long[:200], long[:200], long, long},
			ConnectedMS: 1 << 60, RoundTripMS: 1.2345678901234567e-300, DelayMS: 1.2345678901234567e-300, Below: &registry.FleetTotals{Leaves: 1 << 30, Synced: 1 << 30, Problems: 1 << 30},
		})
	}
	var p page
	q := &registry.FleetQuery{Limit: registry.MostFleetRows}
	p.merge(q, &from, 1)
	if size := len(withJSON(make([]byte, 9), p)); size > MaxFrameUp || len(p.Leaves) != q.Limit {
		t.Errorf("%d leaves in %d bytes", len(p.Leaves), size)
	}
}

func FuzzWhatTheOtherEndSays(f *testing.F) {
	f.Add([]byte(`{"totals":{"leaves":-1,"versions":{"\u001b":2}},"leaves":[{"name":"a\n","depth":-9,"below":{"synced":7}}],"missing":["\u001b"]}`))
	f.Add([]byte("\x00\x00\x00\x22" + `{"rights":{"reads":["a/b\nc",""]}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var from, p page
		if json.Unmarshal(data, &from) == nil {
			p.merge(&registry.FleetQuery{Limit: 3}, &from, 1)
		}
		if text := withJSON(nil, p); p.Totals.Leaves < p.Totals.Synced || len(p.Leaves) > 3 || bytes.Contains(bytes.ReplaceAll(text, []byte(`\\`), nil), []byte(`\u00`)) {
			t.Errorf("the page is %s", text)
		}
		var w welcome
		if readGreeting(bytes.NewReader(data), maxGreeting, &w) == nil {
			if r, err := w.Rights.parse(); err == nil && len(r.Token) > maxName || len(w.Place.cleaned().Cluster) > mostIDs {
				t.Errorf("the welcome is %+v", w)
			}
		}
	})
}
