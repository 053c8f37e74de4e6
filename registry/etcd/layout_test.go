package etcd_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/naming/endpoints"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/etcd"
	"github.com/edgecache/edgecache/registry/jsonfields"
)

// TestEachLayoutIsRead looks up what testdata/layouts.json says that clients
// write.
func TestEachLayoutIsRead(t *testing.T) {
	t.Parallel()
	var tests []struct {
		Layout, Key, Name string
		Value             json.RawMessage // a text stands for its content
		Instance          json.RawMessage // in edgecache's own JSON
	}
	data, err := os.ReadFile("testdata/layouts.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(data, &tests); err != nil {
		t.Fatal(err)
	}
	s := startServer(t)
	c := s.writer()
	defer c.Close()
	for _, test := range tests {
		var value string
		if json.Unmarshal(test.Value, &value) != nil {
			value = string(test.Value)
		}
		put(t, c, test.Key, value)
		source := s.open(func(o *etcd.Options) {
			if o.Layout = test.Layout; test.Layout == "json" {
				o.Prefix = "/services"
				o.Fields = jsonfields.Fields{Address: "/net/ip", Port: "/net/port", Health: "/state"}
				o.HealthValues = map[string]string{"UP": "passing"}
			}
		})
		rec, err := source.Lookup(t.Context(), test.Name, nil)
		if err == nil {
			err = rec.Check()
		}
		if err != nil || len(rec.DataErrors) > 0 {
			t.Errorf("%s: %v, data errors %q", test.Key, err, rec.DataErrors)
			continue
		}
		want, err := registry.ReadRecord("", fmt.Appendf(nil, `{"name": %q, "instances": [%s]}`, test.Name, test.Instance))
		if err != nil {
			t.Fatal(err)
		}
		if got, want := fmt.Sprintf("%+v", withoutRaw(rec)), fmt.Sprintf("%+v", withoutRaw(want)); got != want {
			t.Errorf("%s:\ngot  %s\nwant %s", test.Key, got, want)
		}
		names, err := source.List(t.Context())
		if err != nil || !strings.Contains(strings.Join(names, " "), test.Name) {
			t.Errorf("%s: %q is not in the list %q, %v", test.Layout, test.Name, names, err)
		}
	}
}

func withoutRaw(rec *registry.Record) []registry.Instance {
	for i := range rec.Instances {
		rec.Instances[i].Raw = registry.Span{}
	}
	return rec.Instances
}

// TestTheClientOfGRPCIsUnderstood writes with etcd's own package for gRPC.
func TestTheClientOfGRPCIsUnderstood(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	c := s.writer()
	defer c.Close()
	manager, err := endpoints.NewManager(c, "shop/cart")
	if err != nil {
		t.Fatal(err)
	}
	do(t, func(ctx context.Context) (int, error) {
		return 0, manager.AddEndpoint(ctx, "shop/cart/a", endpoints.Endpoint{Addr: "10.0.0.1:80", Metadata: map[string]any{"zone": "b", "shards": []int{1, 2}}})
	})
	rec, err := s.open(func(o *etcd.Options) { o.Layout = "grpc" }).Lookup(t.Context(), "shop/cart", nil)
	if got := describe(rec, err); got != "a=10.0.0.1:80" {
		t.Fatal(got)
	}
	if got := fmt.Sprint(rec.Instances[0].Metadata); got != "[{shards [1,2]} {zone b}]" {
		t.Errorf("metadata %s", got)
	}
	if want := `[{"Op":0,"Addr":"10.0.0.1:80","Metadata":{"shards":[1,2],"zone":"b"}}]`; string(rec.Document) != want {
		t.Errorf("document %s, want %s", rec.Document, want)
	}
}

func TestServicesThatShareADirectoryStayApart(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	c := s.writer()
	defer c.Close()
	one, oneValue := micro("/micro/registry/", "shop/cart", "a", "10.0.0.1:80")
	two, twoValue := micro("/micro/registry/", "shop-cart", "b", "10.0.0.2:80")
	put(t, c, one, oneValue, two, twoValue, "/micro/registry/shop-cart/c", "garbage")
	source := s.open()
	for name, want := range map[string]string{"shop/cart": "a=10.0.0.1:80", "shop-cart": "b=10.0.0.2:80"} {
		rec, err := source.Lookup(t.Context(), name, nil)
		if got := describe(rec, err); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
	names, err := source.List(t.Context())
	if err != nil || len(names) != 2 {
		t.Errorf("names %q, %v", names, err)
	}
}

func TestWhatCannotBeReadCostsItselfAlone(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	c := s.writer()
	defer c.Close()
	root := "/micro/registry/"
	good, goodValue := micro(root, "web", "a", "10.0.0.1:80")
	_, portless := micro(root, "web", "p", "10.0.0.1:http")
	_, foreign := micro(root, "other", "f", "10.0.0.3:80")
	huge := strings.Repeat("x", 1_500_000)
	put(t, c, good, goodValue, root+"web/garbage", "{", root+"web/port", portless, root+"web/foreign", foreign, root+"note", "not a service", root+"web2/a", "{}")
	put(t, c, root+"web/huge", huge)
	source := s.open()
	rec, err := source.Lookup(t.Context(), "web", nil)
	if got := describe(rec, err); got != "a=10.0.0.1:80" {
		t.Fatal(got)
	}
	dataErrors := fmt.Sprint(rec.DataErrors)
	for _, want := range []string{
		"key /micro/registry/web/garbage: unexpected end of JSON input", `address "10.0.0.1:http": a port from 0 to 65535 expected`,
		`it is about the service "other"`, "key /micro/registry/web/huge: ",
	} {
		if !strings.Contains(dataErrors, want) {
			t.Errorf("%q is not among the data errors %s", want, dataErrors)
		}
	}
	if len(rec.DataErrors) != 4 || len(dataErrors) > 1000 {
		t.Errorf("%d data errors in %d bytes, want 4 short ones", len(rec.DataErrors), len(dataErrors))
	}
	names, err := source.List(t.Context())
	if got := fmt.Sprint(sorted(names)); err != nil || got != "[/micro/registry/note web web2]" {
		t.Errorf("names %s, %v", got, err)
	}
}

func TestSkyDNSIsReadAsCoreDNSReadsIt(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	c := s.writer()
	defer c.Close()
	host := func(n int) string { return fmt.Sprintf(`{"host":"10.0.0.%d","port":80}`, n) }
	put(t, c, "/skydns/test/www", host(1), "/skydns/test/db", host(2), "/skydns/test/db/east/1", host(3), "/skydns/test/db/west/1", host(4))
	sky := func(o *etcd.Options) { o.Layout = "skydns" }
	source, v := s.open(sky), watch(t, s.open(sky))
	check := func(name, want string) {
		t.Helper()
		if got := describe(source.Lookup(t.Context(), name, nil)); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
		v.until(name+" is "+want, func() bool { return v.services[name] == want })
	}
	check("www.test", "www=10.0.0.1:80")
	check("db.test", "east/1=10.0.0.3:80 west/1=10.0.0.4:80")
	check("1.east.db.test", "1=10.0.0.3:80")
	for _, whole := range []bool{false, true} {
		names, err := s.open(sky, func(o *etcd.Options) { o.Whole = whole }).List(t.Context())
		if got := fmt.Sprint(slices.Compact(sorted(names))); err != nil || got != "[east.db.test test west.db.test]" {
			t.Errorf("names %s, %v", got, err)
		}
	}
	if _, err := c.Delete(t.Context(), "/skydns/test/db/", clientv3.WithPrefix()); err != nil {
		t.Fatal(err)
	}
	check("db.test", "db=10.0.0.2:80")
	v.until("the deleted key is gone", func() bool { return v.services["1.east.db.test"] == "" })
}

func TestAKitexInstanceWithoutAWeightGetsTraffic(t *testing.T) {
	rec := etcd.Read("kitex", "echo", map[string][]byte{"a": []byte(`{"address":"10.0.0.1:80","weight":0}`)})
	if len(rec.Instances) != 1 || rec.Instances[0].Weight != registry.DefaultWeight {
		t.Errorf("got %+v", rec.Instances)
	}
}

func TestTheSchemeOfAKratosEndpointTellsItsProtocol(t *testing.T) {
	for scheme, want := range map[string]string{"ws": "ws false", "wss": "ws true", "grpcs": "grpc true", "nats": "nats false"} {
		rec := etcd.Read("kratos", "chat", map[string][]byte{"a": fmt.Appendf(nil, `{"endpoints":["%s://10.0.0.1:80"]}`, scheme)})
		if e := rec.Instances[0].Main(); fmt.Sprint(e.Protocol, " ", e.TLS) != want {
			t.Errorf("%s: %+v, want %s", scheme, e, want)
		}
	}
}

func FuzzLayouts(f *testing.F) {
	f.Add([]byte(`{"name":"web","version":"1","nodes":[{"id":"a","address":"[::1]:80","metadata":{"protocol":"grpc"}}]}`))
	f.Add([]byte(`{"id":"a","endpoints":["grpc://10.0.0.1:9000?isSecure=true","http://[::1"],"metadata":{"weight":"-1"}}`))
	f.Add([]byte(`{"network":"tcp","address":"10.0.0.1:80","weight":9223372036854775807,"tags":null}`))
	f.Add([]byte(`{"Op":0,"Addr":"10.0.0.1:80","Metadata":[1]}`))
	f.Add([]byte(`{"host":"10.0.0.1","port":8080,"weight":-5}`))
	f.Add([]byte("10.0.0.1:80\xff"))
	f.Fuzz(func(t *testing.T, value []byte) {
		for _, layout := range []string{"go-micro", "go-zero", "grpc", "kitex", "kratos", "skydns"} {
			rec := etcd.Read(layout, "web", map[string][]byte{"a": value, "b": value})
			if !json.Valid(rec.Document) {
				t.Errorf("%s: %q makes the document %q", layout, value, rec.Document)
			}
			if rec.Check() == nil {
				rec.Seal(1)
			}
		}
	})
}

func TestAPathInGoMicroIsAUnixSocket(t *testing.T) {
	rec := etcd.Read("go-micro", "web", map[string][]byte{"a": []byte(`{"name":"web","nodes":[{"id":"a","address":"/run/web.sock"}]}`)})
	if err := rec.Check(); err != nil || rec.Instances[0].Main().Protocol != "unix" || rec.Instances[0].Main().Address != "/run/web.sock" {
		t.Errorf("%+v, %v; want the socket", rec.Instances, err)
	}
}
