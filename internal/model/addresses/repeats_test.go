package addresses_test

import (
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/registry"
)

func parsed(t *testing.T, instances string) *registry.Record {
	t.Helper()
	rec, err := registry.ParseRecordOf("web", []byte(`{"instances":[`+instances+`]}`))
	if err != nil {
		t.Fatal(err)
	}
	rec.Seal(1)
	return rec
}

func TestOfInstancesAtOneAddressOneThatTakesTrafficStays(t *testing.T) {
	rec := parsed(t, `{"id":"a","address":"h","port":80,"health":"critical","endpoints":[{"name":"admin","port":1}]},
		{"id":"b","address":"i","port":80,"endpoints":[{"name":"admin","address":"h","port":1}]},
		{"id":"c","url":"http://h/x"}, {"id":"d","address":"h","port":80}, {"id":"e","address":"h","port":81}`)
	for port, want := range map[string]string{"": "[2 1 4]", "admin": "[1]"} {
		var sel registry.Selection
		(&registry.Select{Health: registry.HealthMaintenance, Port: port}).Apply(rec, &sel)
		if addresses.DropRepeats(rec, &sel); fmt.Sprint(sel.Picks) != want {
			t.Errorf("port %q: %v, want %s", port, sel.Picks, want)
		}
	}
}

func TestARecordWithoutRepeatsCostsNoAllocation(t *testing.T) {
	rec, sel := parsed(t, `{"address":"h","port":80},{"address":"h","port":81}`), registry.Selection{All: true}
	if n := testing.AllocsPerRun(10, func() { addresses.DropRepeats(rec, &sel) }); n != 0 || !sel.All {
		t.Errorf("%v allocations, and the selection is %+v", n, sel)
	}
}
