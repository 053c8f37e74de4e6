package consul_test

import (
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul"
)

const full = `[
 {"Node":{"Node":"n1","Address":"10.0.0.9","Datacenter":"dc7","Meta":{"az":"dc7-a"}},
  "Service":{"ID":"w","Service":"web","Tags":["v1","a"],"Address":"","Port":80,"Meta":{"version":"1.2","zone":"z1"},
   "TaggedAddresses":{"wan":{"Address":"1.2.3.4","Port":8080},"lan_ipv6":{"Address":"fd00::1","Port":80}},
   "Weights":{"Passing":5,"Warning":2}},
  "Checks":[{"CheckID":"serfHealth","Status":"passing"},{"CheckID":"c","Status":"warning"}]},
 {"Node":{"Node":"n2","Address":"10.0.0.8","Datacenter":"dc7","Meta":{"az":"dc7-a"}},
  "Service":{"ID":"w","Service":"web","Tags":null,"Address":"host.example","Port":0,"Meta":null,
   "Ports":[{"Name":"admin","Port":9},{"Name":"http","Port":8,"Default":true}],"Weights":{"Passing":5,"Warning":2}},
  "Checks":[{"CheckID":"serfHealth","Status":"critical"},{"CheckID":"_service_maintenance:w","Status":"critical"}]},
 {"Node":{"Node":"n3","Address":"","Datacenter":"dc7","Locality":{"Region":"eu"}},
  "Service":{"ID":"sock","Service":"WEB","SocketPath":"/run/web.sock","Locality":{"Zone":"eu-1"}},"Checks":null}
]`

func TestInstancesAreMapped(t *testing.T) {
	rec, err := consul.ParseHealth([]byte(full), "web")
	if err != nil {
		t.Fatal(err)
	}
	for i := range rec.Instances {
		rec.Instances[i].Raw = registry.Span{}
	}
	want := []registry.Instance{
		{ID: "w@n1", Health: registry.HealthWarning, Weight: 200, Version: "1.2", Node: "n1", Region: "dc7", Zone: "z1",
			Tags: []string{"v1", "a"}, Metadata: registry.MetadataOf(map[string]string{"version": "1.2", "zone": "z1"}),
			Endpoints: []registry.Endpoint{{Address: "10.0.0.9", Port: 80}, {Name: "lan_ipv6", Address: "fd00::1", Port: 80}, {Name: "wan", Address: "1.2.3.4", Port: 8080}}},
		{ID: "w@n2", Health: registry.HealthMaintenance, Weight: 500, Node: "n2", Region: "dc7", Zone: "dc7-a",
			Endpoints: []registry.Endpoint{{Name: "http", Address: "host.example", Port: 8}, {Name: "admin", Address: "host.example", Port: 9}}},
		{ID: "sock", Health: registry.HealthPassing, Weight: 100, Node: "n3", Region: "eu", Zone: "eu-1",
			Endpoints: []registry.Endpoint{{Protocol: "unix", Address: "/run/web.sock"}}},
	}
	for i := range want {
		if !reflect.DeepEqual(rec.Instances[i], want[i]) {
			t.Errorf("instance %d:\n got %+v\nwant %+v", i, rec.Instances[i], want[i])
		}
	}
	if !reflect.DeepEqual(rec.Tags, []string{"a", "v1"}) || rec.Wishes != registry.NoWishes {
		t.Errorf("tags %q, wishes %+v", rec.Tags, rec.Wishes)
	}
}

const (
	sound = `{"Node":{"Node":"n1","Address":"10.0.0.1"},"Service":{"ID":"ok","Service":"web","Port":80},"Checks":[]}`
	odd   = `{"Node":{"Node":"n2","Address":"10.0.0.2"},"Service":{"ID":"odd","Service":"web","Port":81,"Address":"10.0.0.3"},` +
		`"Checks":[{"CheckID":"c","Status":"passing"}]}`
)

func swap(old, with string) string { return strings.Replace(odd, old, with, 1) }

func service(more string) string { return swap(`"Port":81`, `"Port":81,`+more) }

var oddParts = []struct {
	what, element, dataError string
	want                     string // the instance; "": it is left out
}{
	{"large port", swap("81", "808080"), `instance "odd": field Service.Port: a port from 0 to 65535 expected, found 808080`, ""},
	{"negative port", swap("81", "-1"), `instance "odd": field Service.Port: a port from 0 to 65535 expected, found -1`, ""},
	{"port in quotes", swap("81", `"81"`), "Service.Port", ""},
	{"no address", strings.ReplaceAll(swap("10.0.0.3", ""), "10.0.0.2", ""), "fields Service.Address and Node.Address are missing", ""},
	{"two addresses", swap("10.0.0.3", "10.0.0.3,10.0.0.4"), `address "10.0.0.3,10.0.0.4"`, ""},
	{"line break", swap("10.0.0.3", `10.0.0.3\n10.0.0.4`), "a host name or an IP address expected", ""},
	{"no id", swap(`"ID":"odd",`, ""), "element 1: field Service.ID is missing", ""},
	{"no service", swap(`"Service":{`, `"Other":{`), "element 1: field Service is missing", ""},
	{"no node", swap(`"Node":{`, `"Other":{`), `instance "odd": field Node is missing`, ""},
	{"node without a name", swap(`"Node":"n2",`, ""), "field Node.Node is missing", ""},
	{"other service", swap(`"Service":"web"`, `"Service":"db"`), `"web" expected, found "db"`, ""},
	{"null", "null", "element 1: field Node is missing", ""},
	{"number", "7", "element 1: json: ", ""},
	{"id twice", strings.Replace(sound, "80", "82", 1), `instance "ok": its id is taken by an earlier one`, ""},
	{"empty tagged address", service(`"TaggedAddresses":{"wan":{"Address":"","Port":80}}`),
		`instance "odd": Service.TaggedAddresses["wan"]: address or url expected`, "passing 100 10.0.0.3:81"},
	{"tagged port", service(`"TaggedAddresses":{"wan":{"Address":"1.2.3.4","Port":-1},"lan":{"Address":"1.2.3.5","Port":1}}`),
		`Service.TaggedAddresses["wan"]: a port from 0 to 65535 expected, found -1`, "passing 100 10.0.0.3:81 lan=1.2.3.5:1"},
	{"one of its ports", service(`"Ports":[{"Name":"a","Port":70000},{"Name":"b","Port":7}]`),
		`Service.Ports["a"]: a port from 0 to 65535 expected, found 70000`, "passing 100 10.0.0.3:81 b=10.0.0.3:7"},
	{"unknown status", swap("passing", "fine"), `Checks["c"].Status: passing, warning or critical expected, found "fine"`, "unknown 100 10.0.0.3:81"},
	{"no status", swap("passing", ""), `Checks["c"].Status: passing, warning or critical expected, found ""`, "unknown 100 10.0.0.3:81"},
	{"weight", service(`"Weights":{"Passing":-5}`), "Service.Weights.Passing: a weight from 0 to 65535 expected, found -5", "passing 100 10.0.0.3:81"},
	{"brackets", swap("10.0.0.3", "[2001:db8::1]"), "", "passing 100 2001:db8::1:81"},
}

func TestOddPartsAreLeftOutAlone(t *testing.T) {
	for _, c := range oddParts {
		rec, err := consul.ParseHealth([]byte("["+sound+","+c.element+"]"), "web")
		if err != nil {
			t.Errorf("%s: %v", c.what, err)
			continue
		}
		if got := fmt.Sprint(rec.DataErrors); (c.dataError == "") != (got == "[]") || len(rec.DataErrors) > 1 || !strings.Contains(got, c.dataError) {
			t.Errorf("%s: data errors %s, expected one with %q", c.what, got, c.dataError)
		}
		var got string
		for _, in := range rec.Instances[1:] {
			got = fmt.Sprint(in.Health, " ", in.Weight)
			for _, e := range in.Endpoints {
				got += " " + strings.TrimPrefix(fmt.Sprintf("%s=%s:%d", e.Name, e.Address, e.Port), "=")
			}
		}
		if rec.Instances[0].ID != "ok" || got != c.want {
			t.Errorf("%s: instances %+v, expected %q beside the sound one", c.what, rec.Instances, c.want)
		}
	}
}

func FuzzHealth(f *testing.F) {
	f.Add([]byte(full))
	f.Add([]byte(`[]`))
	f.Add([]byte(`[{"Node":{},"Service":{}}]`))
	f.Add([]byte("<html>"))
	if real, err := os.ReadFile("testdata/consul-1.8.7.json"); err == nil {
		f.Add(real)
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		rec, err := consul.ParseHealth(body, "web")
		if err != nil {
			if rec != nil {
				t.Fatal("half a record")
			}
			return
		}
		ids := map[string]bool{}
		for _, in := range rec.Instances {
			end := uint64(in.Raw.Off) + uint64(in.Raw.Len)
			if in.ID == "" || ids[in.ID] || len(in.Endpoints) == 0 || end > uint64(len(body)) || in.Raw.Len < 2 {
				t.Fatalf("instance %+v", in)
			}
			if body[in.Raw.Off] != '{' || body[end-1] != '}' {
				t.Fatalf("span %q", body[in.Raw.Off:end])
			}
			ids[in.ID] = true
		}
	})
}
