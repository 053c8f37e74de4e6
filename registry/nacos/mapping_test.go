package nacos_test

import (
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos"
)

func TestTheMappingOfInstances(t *testing.T) {
	for _, row := range []struct {
		name, host string
		want       registry.Instance
	}{
		{
			"of the default cluster", `{"ip":"10.0.0.1","port":80,"weight":1.0,"healthy":true,"enabled":true,"clusterName":"DEFAULT","metadata":null}`,
			registry.Instance{ID: "10.0.0.1:80", Weight: 100, Health: registry.HealthPassing},
		},
		{
			"in a cluster", `{"ip":"10.0.0.1","port":80,"weight":0.001,"healthy":false,"enabled":true,"clusterName":"HZ"}`,
			registry.Instance{ID: "10.0.0.1:80@HZ", Weight: 1, Health: registry.HealthCritical, Zone: "HZ"},
		},
		{
			"with a zone of its own", `{"ip":"10.0.0.1","port":80,"healthy":true,"clusterName":"HZ","metadata":{"zone":"a","region":"east"}}`,
			registry.Instance{
				ID: "10.0.0.1:80@HZ", Weight: 100, Health: registry.HealthPassing, Zone: "a", Region: "east",
				Metadata: registry.Metadata{{Key: "region", Value: "east"}, {Key: "zone", Value: "a"}},
			},
		},
		{
			"that is turned off", `{"ip":"10.0.0.1","port":80,"weight":0,"healthy":true,"enabled":false}`,
			registry.Instance{ID: "10.0.0.1:80", Weight: 0, Health: registry.HealthMaintenance},
		},
	} {
		t.Run(row.name, func(t *testing.T) {
			rec, err := nacos.Parse([]byte("[" + row.host + "]"))
			if err != nil || len(rec.Instances) != 1 || len(rec.DataErrors) != 0 {
				t.Fatalf("got %+v, %v", rec, err)
			}
			got := rec.Instances[0]
			if raw := row.host; int(got.Raw.Off) != 1 || int(got.Raw.Len) != len(raw) {
				t.Errorf("got the span %+v, want that of the instance", got.Raw)
			}
			row.want.Endpoints = []registry.Endpoint{{Address: "10.0.0.1", Port: 80}}
			got.Raw = registry.Span{}
			if !equal(got, row.want) {
				t.Errorf("got  %+v\nwant %+v", got, row.want)
			}
		})
	}
}

func TestAnOddPartCostsItselfAlone(t *testing.T) {
	rec, err := nacos.Parse([]byte(`[
		{"ip":"10.0.0.1","port":80,"weight":-1},
		{"ip":"10.0.0.2","port":99999},
		{"port":80},
		{"ip":"10.0.0.3","port":"eighty"},
		{"ip":"10.0.0.4","port":80},
		17
	]`))
	if err != nil {
		t.Fatal(err)
	}
	if len(rec.Instances) != 2 || rec.Instances[0].ID != "10.0.0.1:80" || rec.Instances[1].ID != "10.0.0.4:80" {
		t.Errorf("got the instances %+v", rec.Instances)
	}
	want := []string{
		"instance 10.0.0.1:80: weight: a number from 0 to 1000000 expected, found -1",
		"instance 10.0.0.2:99999: a port from 0 to 65535 expected, found 99999",
		"hosts[2]: field ip is missing",
	}
	for i, text := range want {
		if i >= len(rec.DataErrors) || rec.DataErrors[i].String() != text {
			t.Errorf("got the data errors %q, want %q at %d", rec.DataErrors, text, i)
		}
	}
	if len(rec.DataErrors) != 5 {
		t.Errorf("got %d data errors, want 5", len(rec.DataErrors))
	}
}

func TestTheOrderOfInstancesIsNoChange(t *testing.T) {
	const one, two = `{"ip":"10.0.0.1","port":80}`, `{"ip":"10.0.0.2","port":80}`
	a, err := nacos.Parse([]byte("[" + one + "," + two + "]"))
	if err != nil {
		t.Fatal(err)
	}
	b, err := nacos.Parse([]byte("[" + two + ", " + one + "]"))
	if err != nil {
		t.Fatal(err)
	}
	if a.Revision != b.Revision || a.Instances[0].ID != b.Instances[0].ID {
		t.Errorf("got %+v, then %+v", a, b)
	}
}

func equal(a, b registry.Instance) bool {
	one, two := registry.Record{Instances: []registry.Instance{a}}, registry.Record{Instances: []registry.Instance{b}}
	return one.ContentHash() == two.ContentHash()
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(`[]`))
	f.Add([]byte(`[{"ip":"10.0.0.1","port":80,"weight":1.0,"healthy":true,"enabled":true,"clusterName":"HZ","metadata":{"zone":"a"}}]`))
	f.Add([]byte(`[{"ip":"::1","port":-1},{"ip":17},null]`))
	f.Add([]byte(`[{"ip":"10.0.0.1"`))
	f.Fuzz(func(t *testing.T, hosts []byte) {
		rec, err := nacos.Parse(hosts)
		if err != nil {
			return
		}
		for _, in := range rec.Instances {
			if raw := hosts[in.Raw.Off : in.Raw.Off+in.Raw.Len]; raw[0] != '{' || raw[len(raw)-1] != '}' {
				t.Errorf("the span of %s has %q", in.ID, raw)
			}
		}
		if err := rec.Check(); err != nil {
			t.Errorf("a second check fails: %v", err)
		}
	})
}
