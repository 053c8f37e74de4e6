package upstream_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A serviceRig is a source whose origin is the service web.
type serviceRig struct {
	*rig
	cached, newest atomic.Pointer[registry.Record] // newest is for lookups that ask the registry
	filters        []registry.NamedFilter
	invalidated    bool
	waits          atomic.Int32 // counts the lookups that may wait for the registry
}

func newServiceRig(t *testing.T, address string, change func(*mirror.Options)) *serviceRig {
	r := &serviceRig{}
	lookup := func(_ context.Context, q *registry.Query) (registry.Answer, error) {
		if q.OnlyCached && r.invalidated {
			return registry.Answer{Record: r.cached.Load(), Stale: true, Details: registry.DetailInvalidated}, nil
		}
		if !q.OnlyCached {
			r.waits.Add(1)
		}
		if newest := r.newest.Load(); newest != nil && (q.MaxAge >= 0 || r.invalidated) {
			r.cached.Store(newest)
		}
		if rec := r.cached.Load(); rec != nil {
			return registry.Answer{Record: rec, Stale: true}, nil
		}
		return registry.Answer{}, registry.ErrNotFound
	}
	r.rig = newRig(t, func(o *mirror.Options) {
		o.Addresses = []string{address}
		o.Directory = &mirror.Directory{Lookup: lookup, Filters: func() []registry.NamedFilter { return r.filters }, Zone: "here"}
		if change != nil {
			change(o)
		}
	})
	return r
}

func recordOf(instances ...registry.Instance) *registry.Record {
	rec := &registry.Record{Key: registry.Key{Registry: "services", Name: "web"}, Instances: instances}
	rec.Seal(1)
	return rec
}

func instanceAt(id, address string, change ...func(*registry.Instance)) registry.Instance {
	at := netip.MustParseAddrPort(address)
	in := registry.Instance{ID: id, Weight: registry.DefaultWeight, Endpoints: []registry.Endpoint{{Address: at.Addr().String(), Port: at.Port()}}}
	for _, c := range change {
		c(&in)
	}
	return in
}

// instance starts a server that answers with its ID.
func (r *serviceRig) instance(id string, change ...func(*registry.Instance)) registry.Instance {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, id) }))
	r.t.Cleanup(s.Close)
	return instanceAt(id, s.Listener.Addr().String(), change...)
}

func deadInstance(change ...func(*registry.Instance)) registry.Instance {
	return instanceAt("dead", strings.TrimPrefix(refusing, "http://"), change...)
}

// answers returns the sorted bodies or errors of some requests.
func (r *serviceRig) answers(method string, times int) string {
	var all []string
	for range times {
		resp, err := r.Send(r.t.Context(), mirror.Passed{Method: method, Target: "/a"})
		if err != nil {
			return err.Error()
		}
		body, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		all = append(all, string(body))
	}
	slices.Sort(all)
	return strings.Join(all, "")
}

func (r *serviceRig) expect(when, want string) {
	r.t.Helper()
	for _, method := range []string{"GET", "POST"} {
		if got := r.answers(method, 4); got != want {
			r.t.Errorf("%s, %s: got %q, want %q", when, method, got, want)
		}
	}
}

func weighing(weight uint32) func(*registry.Instance) {
	return func(in *registry.Instance) { in.Weight = weight }
}

func ofHealth(h registry.Health) func(*registry.Instance) {
	return func(in *registry.Instance) { in.Health = h }
}

func inZone(zone string) func(*registry.Instance) {
	return func(in *registry.Instance) { in.Zone = zone }
}

func standby(in *registry.Instance) { in.Priority = 1 }

func TestRequestsGoToTheHealthyInstancesByWeight(t *testing.T) {
	r := newServiceRig(t, "service://web", nil)
	r.expect("no record", "the service web is in no registry")
	warns, critical, drains := r.instance("w", ofHealth(registry.HealthWarning)), r.instance("c", ofHealth(registry.HealthCritical)), r.instance("d", weighing(0))
	for _, row := range []struct {
		instances []registry.Instance
		want      string
	}{
		{nil, "the service web has no instances"},
		{[]registry.Instance{r.instance("a"), r.instance("b", weighing(300)), r.instance("s", standby), warns, critical, drains}, "abbb"},
		{[]registry.Instance{deadInstance(), r.instance("s", standby), warns}, "ssss"},
		{[]registry.Instance{deadInstance(), warns, critical}, "wwww"},
		{[]registry.Instance{critical}, "the service web has no healthy instance"},
		{[]registry.Instance{drains}, "the service web has no healthy instance with a weight above 0 and a TCP port"},
	} {
		r.cached.Store(recordOf(row.instances...))
		r.expect(fmt.Sprint(len(row.instances), " instances"), row.want)
		if lacks := strings.HasPrefix(row.want, "the service"); lacks != (r.NoInstance() != nil) {
			t.Errorf("%s: the source reports %v", row.want, r.NoInstance())
		}
	}
}

func TestTheAddressSelectsInstancesAndTheirPort(t *testing.T) {
	r := newServiceRig(t, "service://web?tag=v2&port=site", nil)
	old, next := r.instance("o"), r.instance("n")
	old.Endpoints[0].Name, next.Endpoints[0].Name = "site", "site"
	next.Tags, next.Endpoints = []string{"v2"}, append(r.instance("admin").Endpoints, next.Endpoints...)
	r.cached.Store(recordOf(old, next))
	r.expect("two versions", "nnnn")
	r.cached.Store(recordOf(old))
	r.expect("the old one", "the service web has no healthy instance with the tag, version, zone or named port that the mirror's address demands")
}

func TestTheRegistryIsAskedAgainWhenAllInstancesFail(t *testing.T) {
	r := newServiceRig(t, "service://web", nil)
	r.cached.Store(recordOf(deadInstance()))
	r.newest.Store(recordOf(r.instance("n")))
	r.expect("after a deploy between two polls", "nnnn")
}

func TestARequestWaitsForTheRegistryOnlyAfterAChange(t *testing.T) {
	r := newServiceRig(t, "service://web", nil)
	r.cached.Store(recordOf(r.instance("o")))
	r.newest.Store(recordOf(r.instance("n")))
	if r.expect("a stale copy", "oooo"); r.waits.Load() > 0 {
		t.Errorf("%d lookups may wait", r.waits.Load())
	}
	r.invalidated = true
	r.expect("an invalidated copy", "nnnn")
}

func TestAnInstanceGetsTheServicesNameAndRedirectsToTheMirror(t *testing.T) {
	r := newServiceRig(t, "service://shop/web?path=/app", nil)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("Location", req.Header.Get("Lead-To"))
		io.WriteString(w, req.Host+req.URL.Path)
	}))
	defer s.Close()
	r.cached.Store(recordOf(instanceAt("a", s.Listener.Addr().String())))
	r.expect("the host", strings.Repeat("web.shop/app/a", 4))
	_, port, _ := net.SplitHostPort(s.Listener.Addr().String())
	for _, own := range []string{s.URL, "http://web.shop", "http://web.shop:" + port, ""} {
		resp, err := r.Send(t.Context(), mirror.Passed{Method: "GET", Target: "/a", Fields: sent(http.Header{"Lead-To": {own + "/app/b"}})})
		if err != nil {
			t.Fatal(err)
		}
		if resp.Body.Close(); resp.Header.Get("Location") != "/b" {
			t.Errorf("%s/app/b has become %s", own, resp.Header.Get("Location"))
		}
	}
}

func TestAnInstanceNeedsACertificateForTheService(t *testing.T) {
	ca := testkit.NewAuthority(t, "services")
	instance := func(name string, says bool) registry.Instance {
		cert := ca.Issue(t, name, func(c *x509.Certificate) { c.DNSNames = []string{name} })
		pair, err := tls.LoadX509KeyPair(cert.CertFile, cert.KeyFile)
		if err != nil {
			t.Fatal(err)
		}
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, name[:1]) }))
		s.TLS, s.EnableHTTP2, s.Config.ErrorLog = &tls.Config{Certificates: []tls.Certificate{pair}}, true, log.New(io.Discard, "", 0)
		s.StartTLS()
		t.Cleanup(s.Close)
		return instanceAt(name, s.Listener.Addr().String(), func(in *registry.Instance) { in.Endpoints[0].TLS = says })
	}
	for _, row := range []struct{ address, serverName, want string }{
		{"service+https://web", "", "wwww"},
		{"service://web", "", "wwww"},
		{"service+https://web", "other", "oooo"},
	} {
		r := newServiceRig(t, row.address, func(o *mirror.Options) { o.TLS.CA, o.TLS.ServerName = ca.CertFile, row.serverName })
		says := row.address == "service://web"
		r.cached.Store(recordOf(instance("other", says), instance("web", says)))
		r.expect(row.address+" "+row.serverName, row.want)
	}
}

// keepZone returns a filter that keeps the instances of one zone, if there are any.
func keepZone(zoneOf func(registry.Attrs) string) []registry.NamedFilter {
	return []registry.NamedFilter{{Name: "zone", Filter: registry.FilterFunc(func(attrs registry.Attrs, rec *registry.Record, sel *registry.Selection) error {
		sel.Expand(rec)
		zone := zoneOf(attrs)
		if slices.ContainsFunc(sel.Picks, func(i int32) bool { return rec.Instances[i].Zone == zone }) {
			sel.Picks = slices.DeleteFunc(sel.Picks, func(i int32) bool { return rec.Instances[i].Zone != zone })
		}
		return nil
	})}}
}

func TestAZoneFilterTurnsToAnotherZoneWhenItsOwnFails(t *testing.T) {
	r := newServiceRig(t, "service://web", nil)
	r.filters = keepZone(registry.Attrs.ClientZone)
	far := r.instance("f", inZone("there"))
	r.cached.Store(recordOf(far, r.instance("n", inZone("here"))))
	r.expect("both work", "nnnn")
	r.cached.Store(recordOf(far, deadInstance(inZone("here"))))
	r.expect("the near one is dead", "ffff")
}

func TestTheWeightsAndPrioritiesOfAFilterBalanceRequests(t *testing.T) {
	for want, weights := range map[string][]registry.Weighting{
		"aaab": {{Weight: 300}, {Weight: 100}},
		"aaaa": {{Weight: 100}, {Weight: 100, Priority: 1}},
		"bbbb": {{Weight: 0}, {Weight: 100, Priority: 1}},
	} {
		r := newServiceRig(t, "service://web", nil)
		r.filters = []registry.NamedFilter{{Filter: registry.FilterFunc(func(_ registry.Attrs, rec *registry.Record, sel *registry.Selection) error {
			sel.Reweighted = rec.Reweighted(weights)
			return nil
		})}}
		r.cached.Store(recordOf(r.instance("a"), r.instance("b")))
		r.expect(fmt.Sprint(weights), want)
	}
}

func TestEachLineOfAHeaderChoosesAnInstance(t *testing.T) {
	r := newServiceRig(t, "service://web", nil)
	r.filters = keepZone(func(attrs registry.Attrs) string {
		cookies, _ := attrs.Header("cookie")
		return cookies
	})
	r.cached.Store(recordOf(r.instance("first", inZone("a=1")), r.instance("both", inZone("a=1; b=2"))))
	resp, err := r.Send(t.Context(), mirror.Passed{Method: "POST", Target: "/a", Fields: sent(http.Header{"Cookie": {"a=1", "b=2"}})})
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); string(body) != "both" {
		t.Errorf("the instance %s has answered", body)
	}
}

func TestOnlyTheCacheKeySteersAFetch(t *testing.T) {
	r := newServiceRig(t, "service://web", func(o *mirror.Options) { o.Vary, o.Forward = []string{"X-Keyed"}, []string{"X-Unkeyed"} })
	r.filters = keepZone(func(attrs registry.Attrs) string {
		_, keyed := attrs.Header("x-keyed")
		if _, unkeyed := attrs.Header("x-unkeyed"); keyed || unkeyed || attrs.ClientIP().IsLoopback() {
			return "canary"
		}
		return "stable"
	})
	r.cached.Store(recordOf(r.instance("c", inZone("canary")), r.instance("s", inZone("stable"))))
	for header, want := range map[string]string{"": "s", "X-Unkeyed: 1": "s", "X-Keyed: 1": "c"} {
		name := r.options.AppendName(nil, "/a", sent(headerOf(header)))
		if got := r.lookup(string(name), header, nil); got.err != nil || string(got.rec.Document) != want {
			t.Errorf("a fetch with %q: %+v, want the body %s", header, got, want)
		}
	}
	for _, row := range []struct {
		client mirror.Sender
		want   bool
	}{
		{mirror.Sender{Address: netip.MustParseAddr("192.0.2.1")}, false},
		{mirror.Sender{Address: netip.MustParseAddr("127.0.0.1")}, true},
		{mirror.Sender{Fields: sent(headerOf("X-Unkeyed: 1"))}, true},
		{mirror.Sender{Fields: sent(headerOf("X-Keyed: 1"))}, false},
	} {
		allocations := testing.AllocsPerRun(20, func() {
			if got, err := r.Steers(t.Context(), &r.options, row.client); got != row.want || err != nil {
				t.Errorf("%v is steered: %t, %v", row.client, got, err)
			}
		})
		if allocations > 0 && !testkit.Race {
			t.Errorf("%v: %v allocations", row.client, allocations)
		}
	}
}

func TestAnInstanceThatLeadsBackToTheMirrorMakesNoLoop(t *testing.T) {
	r := newServiceRig(t, "service://web", nil)
	var rounds atomic.Int32
	mirrorsPort := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if rounds.Add(1) > 10 {
			return
		}
		resp, err := r.Send(req.Context(), mirror.Passed{Method: req.Method, Target: req.RequestURI, Fields: sent(req.Header)})
		if err != nil {
			io.WriteString(w, err.Error())
			return
		}
		resp.Body.Close()
	}))
	defer mirrorsPort.Close()
	r.cached.Store(recordOf(instanceAt("itself", mirrorsPort.Listener.Addr().String())))
	if got := r.answers("POST", 1); !strings.Contains(got, "leads back to this mirror") || rounds.Load() != 1 {
		t.Errorf("after %d rounds: %q", rounds.Load(), got)
	}
}
