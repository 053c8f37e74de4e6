package registry_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

// Templates and YAML without quotes change the type of a value. It must still
// be read as the value that was meant.
func TestValuesAreReadAsTheyWereMeant(t *testing.T) {
	rec, err := registry.ParseRecord([]byte(`{"name":"web","tags":[1.10,true,null],"metadata":{"a":null,"b":1.10,"c":"x"},"instances":[
		{"id":1001,"address":" 10.0.0.1\u00a0","port":"0443","zone":1,"version":1.10,"tls":"True","weight":"2","protocol":"HTTPS"},
		{"address":"[2001:db8::1]","port":""}, {"address":"a","port":"0x50","protocol":"dubbo"}]}`))
	if err != nil {
		t.Fatal(err)
	}
	in := rec.Instances[0]
	if want := (registry.Endpoint{Address: "10.0.0.1", Port: 443, TLS: true, Protocol: "https"}); in.Main() != want {
		t.Errorf("endpoint %+v, want %+v", in.Main(), want)
	}
	if in.ID != "1001" || in.Zone != "1" || in.Version != "1.10" || in.Weight != 200 {
		t.Errorf("instance %+v", in)
	}
	if a, b := rec.Instances[1].Main(), rec.Instances[2].Main(); a != (registry.Endpoint{Address: "2001:db8::1"}) || b != (registry.Endpoint{Address: "a", Port: 80, Protocol: "dubbo"}) {
		t.Errorf("endpoints %+v and %+v", a, b)
	}
	if !slices.Equal(rec.Tags, []string{"1.10", "true"}) || fmt.Sprint(rec.Metadata) != "[{b 1.10} {c x}]" {
		t.Errorf("tags %q, metadata %v", rec.Tags, rec.Metadata)
	}
}

func TestWhatCannotBeReadCostsItselfAlone(t *testing.T) {
	list, unread, err := registry.ReadRecords([]byte(`{"services":[
		{"name":"a","instances":[{"address":"h","port":808080},{"address":"i","port":80},{"adress":"j"},{"id":"i:80","address":"k"}]},
		{"name":"b","instances":[{"address":"h","port":-1}]},
		{"name":"c","colour":"red"}, 7, {"instances":[]},
		{"name":"d","instances":[]}]}`))
	if err != nil {
		t.Fatal(err)
	}
	var told []string
	for _, rec := range list {
		told = append(told, fmt.Sprintf("%s has %d", rec.Key.Name, len(rec.Instances)))
		for _, f := range rec.DataErrors {
			told = append(told, f.String())
		}
	}
	for _, u := range unread {
		told = append(told, fmt.Sprintf("not %q: %s", u.Name, u.DataError))
	}
	want := []string{
		"a has 1",
		"services[0].instances[0].port: 808080: a whole number from 0 to 65535 expected",
		"services[0].instances[2].adress: unknown field, did you mean address?",
		`services[0].instances[3]: id "i:80" is taken by instance 0`,
		"d has 0",
		`not "b": services[1].instances[0].port: -1: a whole number from 0 to 65535 expected; no instance can be read`,
		`not "c": services[2].colour: unknown field`,
		`not "": services[3]: an object expected, found a number`,
		`not "": services[4]: name expected`,
	}
	if !slices.Equal(told, want) {
		t.Errorf("told\n%s\nwant\n%s", strings.Join(told, "\n"), strings.Join(want, "\n"))
	}
	if rec, err := registry.ReadRecord("web", []byte(`{"instances":[{"address":"h","port":80},{"port":81}]}`)); err != nil || len(rec.Instances) != 1 || len(rec.DataErrors) != 1 {
		t.Errorf("read alone: %+v, %v", rec, err)
	}
}

func TestARecordIsCheckedBeforeItIsSealed(t *testing.T) {
	rec := &registry.Record{Key: registry.Key{Name: "web"}, Instances: []registry.Instance{
		{ID: "a", Endpoints: []registry.Endpoint{{Address: "10.0.0.1\n10.0.0.9", Port: 80}}},
		{ID: "b", Endpoints: []registry.Endpoint{{Address: "[::1]", Port: 80, Protocol: "GRPC"}}},
		{ID: "c"},
	}}
	if err := rec.Check(); err != nil {
		t.Fatal(err)
	}
	if len(rec.Instances) != 1 || rec.Instances[0].Main() != (registry.Endpoint{Address: "::1", Port: 80, Protocol: "grpc"}) {
		t.Errorf("instances %+v", rec.Instances)
	}
	if got := fmt.Sprint(rec.DataErrors); got != `[instance "a": address "10.0.0.1\n10.0.0.9": a host name or an IP address expected, and nothing else instance "c": address or url expected]` {
		t.Errorf("data errors %s", got)
	}
	rec.Seal(1)
	if len(rec.DataErrors) != 0 {
		t.Errorf("sealed with %v", rec.DataErrors)
	}
	rec = &registry.Record{Instances: []registry.Instance{{ID: "a"}}}
	if err := rec.Check(); err == nil || !strings.Contains(err.Error(), "no instance can be read") {
		t.Errorf("with no instance left: %v", err)
	}
	if err := new(registry.Record).Check(); err != nil {
		t.Errorf("without instances: %v", err)
	}
}
