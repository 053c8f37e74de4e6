package node

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

var registryDown = []fault.Fault{{Kind: fault.RegistryDown, Subject: "r", Text: "registry r down 3s: refused"}}

func TestAnOutageSaysWhatClientsGet(t *testing.T) {
	t.Parallel()
	end := time.Date(2030, 1, 2, 15, 35, 0, 0, time.UTC)
	s := &registry.NodeStatus{}
	for want, reserve := range map[string]cache.Reserve{
		"The registry r is down. Clients get the 3 cached services until 2030-01-02T15:35:00Z. Names that are not cached fail.": {Records: 3, First: end, Last: end},

		"15:35:00Z and the last until 2030-01-02T16:35:00Z.":           {Records: 2, First: end, Last: end.Add(time.Hour)},
		"No service in this node's cache may be served.":               {},
		"a cached service only if":                                     {Uncounted: true},
		"fail, unless a later registry has them.":                      {Next: true},
		"the merge all lacks":                                          {Merge: "all"},
		"If none does, no service in this node's cache may be served.": {Peer: true},
	} {
		o := new(Node).registryOutage(s, &registry.RegistryStatus{Name: "r", Kind: registry.KindService}, registryDown, &reserve)
		if !strings.Contains(o.What+" "+o.ClientsGet, want) || !slices.Equal(o.Reasons, fault.Texts(registryDown)) {
			t.Errorf("%+v, want %q", o, want)
		}
	}
}

func TestAMembersOutageAllowsForTheCopiesOfOthers(t *testing.T) {
	t.Parallel()
	member := &Node{gossip: new(gossip.Node)}
	for kind, want := range map[registry.Kind]string{registry.KindService: "Names that no member has cached fail.", registry.KindResponse: "unless another member has cached the response."} {
		if o := member.registryOutage(&registry.NodeStatus{}, &registry.RegistryStatus{Kind: kind}, registryDown, &cache.Reserve{}); !strings.HasSuffix(o.ClientsGet, want) {
			t.Errorf("%q, want %q", o.ClientsGet, want)
		}
	}
}

func TestAnOutagePromisesNothingOfTheDisk(t *testing.T) {
	t.Parallel()
	s := &registry.NodeStatus{Store: &registry.StoreStatus{Entries: 10}}
	for _, reserve := range []cache.Reserve{{}, {Records: 2}} {
		if text := cachedText(s, &reserve, registry.KindService); !strings.Contains(text, "disk only if") {
			t.Errorf("with %d records: %s", reserve.Records, text)
		}
	}
}

func TestAnOutageCountsTheEntriesThatAreTooOld(t *testing.T) {
	t.Parallel()
	for tooOld, want := range map[int]string{0: "Z.", 1: "One value is too old to be served", 240: "240 values are too old to be served"} {
		text := cachedText(&registry.NodeStatus{}, &cache.Reserve{Records: 2, TooOld: tooOld}, registry.KindValue)
		if !strings.Contains(text, want) || strings.Contains(text, "stale_if_error") != (tooOld > 0) {
			t.Errorf("%q, want %q", text, want)
		}
	}
}

func TestAnOutageOfUnknownCauseOnlyPointsToDoctor(t *testing.T) {
	t.Parallel()
	if got, want := outageRemedy(registryDown[0], false), "`edgecache doctor` checks the connection."; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
