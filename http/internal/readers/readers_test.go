package readers_test

import (
	"net/netip"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/http/internal/readers"
	"github.com/edgecache/edgecache/registry"
)

func TestASampleHasTheLookupsOfItsTimeAndTheClientsThatWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table readers.Table
		shop := readers.Client{Address: netip.MustParseAddr("10.0.0.1"), Token: "shop", Way: "lookup"}
		web, prefix := registry.Key{Registry: "file", Name: "web"}, "w"
		table.Note(shop, web) // nobody asks yet
		table.Wait(shop, registry.Subscribe{Names: []string{"web"}})()
		defer table.Wait(shop, registry.Subscribe{Names: []string{"db"}, Prefix: &prefix})()
		got, err := table.Sample(readers.Query{Service: "web"}, func() {
			for range 3 {
				table.Note(shop, web)
				table.Note(shop, registry.Key{Registry: "file", Name: "db"})
			}
			time.Sleep(2 * time.Second)
		})
		want := readers.Report{Complete: true, ElapsedMS: 2000, Readers: []readers.Row{
			{Address: "10.0.0.1", Token: "shop", Way: "lookup", Registry: "file", Service: "web", PerSecond: 1.5},
			{Address: "10.0.0.1", Token: "shop", Way: "lookup", Prefix: &prefix, Waiting: 1},
		}}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%+v, %v; want %+v", got, err, want)
		}
	})
}
