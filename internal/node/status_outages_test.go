package node

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/registry"
)

func TestAnOutageSaysWhatClientsGet(t *testing.T) {
	t.Parallel()
	end := time.Date(2030, 1, 2, 15, 35, 0, 0, time.UTC)
	s := &registry.NodeStatus{Degraded: []string{"registry r down 3s: refused", "registry r2 down: refused"}}
	for want, reserve := range map[string]cache.Reserve{
		"The registry r is down. Clients get the 3 cached services until 2030-01-02T15:35:00Z. Names that are not cached fail.": {Records: 3, First: end, Last: end},

		"and some of them until 2030-01-02T16:35:00Z.":                 {Records: 2, First: end, Last: end.Add(time.Hour)},
		"No service in this node's cache may be served.":               {},
		"a cached service only if":                                     {Uncounted: true},
		"fail, unless a later registry has them.":                      {Next: true},
		"the merge all lacks":                                          {Merge: "all"},
		"If none does, no service in this node's cache may be served.": {Peer: true},
	} {
		o := new(Node).registryOutage(s, &registry.RegistryStatus{Name: "r", Kind: registry.KindService}, &reserve)
		if !strings.Contains(o.What+" "+o.ClientsGet, want) || !slices.Equal(o.Reasons, s.Degraded[:1]) {
			t.Errorf("%+v, want %q", o, want)
		}
	}
}

func TestAMembersOutageAllowsForTheCopiesOfOthers(t *testing.T) {
	t.Parallel()
	member := &Node{gossip: new(gossip.Node)}
	for kind, want := range map[registry.Kind]string{registry.KindService: "Names that no member has cached fail.", registry.KindResponse: "unless another member has a copy."} {
		if o := member.registryOutage(&registry.NodeStatus{}, &registry.RegistryStatus{Kind: kind}, &cache.Reserve{}); !strings.HasSuffix(o.ClientsGet, want) {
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

func TestTheRemedyOfAnOutageFitsItsCause(t *testing.T) {
	t.Parallel()
	for want, r := range map[string]registry.RegistryStatus{
		"Start the origin or":                       {Kind: registry.KindResponse, LastError: "connection refused"},
		"Correct the credentials for the registry,": {LastError: "HTTP status 403: no"},
		"the registry's certificate in `tls.ca`":    {LastError: "x509: certificate signed by unknown authority"},
		"Correct the file,":                         {Type: "file", LastError: "permission denied"},
	} {
		if o := new(Node).registryOutage(&registry.NodeStatus{}, &r, &cache.Reserve{}); !strings.Contains(o.Remedy, want) {
			t.Errorf("%s: %q, want %q", r.LastError, o.Remedy, want)
		}
	}
}
