package node

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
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

func TestAnOutageBlamesTheLoginAfterAChangeOfTheIssuer(t *testing.T) {
	t.Parallel()
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		responds("one", "Cache-Control", map[string]string{"/a": "max-age=3600", "/ticket": "no-cache"}[r.URL.Path])(w, r)
	}))
	former, dir := testkit.NewAuthority(t, "former"), t.TempDir()
	install := func(a *testkit.Certificate) {
		issued := a.Issue(t, "node")
		for from, to := range map[string]string{issued.CertFile: "/c.pem", issued.KeyFile: "/c.key"} {
			text, err := os.ReadFile(from)
			if err != nil {
				t.Fatal(err)
			}
			testkit.WriteFile(t, dir+to, string(text))
		}
	}
	install(former)
	n, address := advice{}.open(t, origin.URL, fmt.Sprintf("credentials: separate, tls: {cert: %s/c.pem, key: %[1]s/c.key}", dir))
	read := func() string {
		got, _ := exchange(address, "GET /a")
		return got
	}
	exchange(address, "GET /ticket")
	for range 2 * enoughReads {
		read()
	}
	origin.Close()

	install(testkit.NewAuthority(t, "next"))
	n.readLogins()
	got, text := read(), cachedText(&registry.NodeStatus{}, n.cache.Reserves()["api"], registry.KindResponse)
	if !strings.HasPrefix(got, "502") || !strings.Contains(text, "One response is withheld because the node's login") || strings.Contains(text, "too old") {
		t.Errorf("clients get %q, and the status says %q", got, text)
	}
	n.forecasts.outdated.Store(true)
	if forecast := fmt.Sprintf("%+v", n.Coverage()); !strings.Contains(forecast, "other_login") || strings.Contains(forecast, "stale_if_error") {
		t.Errorf("the forecast is %s", forecast)
	}

	install(former)
	if n.readLogins(); read() != "200 one" {
		t.Errorf("with the former issuer, clients get %q", read())
	}
}

func TestAnOutageOfUnknownCauseOnlyPointsToDoctor(t *testing.T) {
	t.Parallel()
	if got, want := outageRemedy(registryDown[0], false), "`edgecache doctor` checks the connection."; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
