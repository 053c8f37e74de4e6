package kubernetes_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/kubernetes"
)

const webService = `{"metadata":{"name":"web","namespace":"default","labels":{"team":"shop"},"annotations":{"owner":"ann",` +
	`"kubectl.kubernetes.io/last-applied-configuration":"{}"}},"spec":{"type":"ClusterIP","clusterIP":"10.0.5.204","ipFamilies":["IPv4","IPv6"]}}`

// describe returns a line for each instance.
func describe(rec *registry.Record) string {
	var lines []string
	for _, in := range rec.Instances {
		line := fmt.Sprintf("%s %s", in.ID, in.Health)
		for _, e := range in.Endpoints {
			line += fmt.Sprintf(" %s=%s %s:%d", e.Name, e.Protocol, e.Address, e.Port)
		}
		for key, value := range in.Metadata.All() {
			line += " " + key + ":" + value
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

func TestSlicesAreMapped(t *testing.T) {
	list, err := os.ReadFile("testdata/slices.json")
	if err != nil {
		t.Fatal(err)
	}
	rec, err := kubernetes.RecordOf("default/web", webService, list)
	if err != nil {
		t.Fatal(err)
	}
	want := `web-1 passing http=http 10.1.0.1:8080 db=tcp 10.1.0.1:5432 http_ipv6=http fd00::1:8080 forZones:eu-1a,eu-1b
web-2 draining http=http 10.1.0.2:8080 db=tcp 10.1.0.2:5432 hostname:web-2
web-3 critical http=http 10.1.0.3:8080 db=tcp 10.1.0.3:5432`
	if got := describe(rec); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	first := rec.Instances[0]
	if first.Node != "node-1" || first.Zone != "eu-1a" || first.Version != "1.4" || first.Weight != registry.DefaultWeight {
		t.Errorf("got %+v", first)
	}
	metadata := fmt.Sprint(rec.Metadata)
	if want := "[{annotation/owner ann} {appProtocol/db postgresql} {clusterIP 10.0.5.204} {label/team shop} {type ClusterIP}]"; metadata != want {
		t.Errorf("got metadata %s, want %s", metadata, want)
	}
	var document, recorded struct{ Items []json.RawMessage }
	if err := errors.Join(json.Unmarshal(rec.Document, &document), json.Unmarshal(list, &recorded)); err != nil {
		t.Fatal(err)
	}
	for i := range recorded.Items {
		if len(document.Items) != len(recorded.Items) || !bytes.Equal(document.Items[i], recorded.Items[i]) {
			t.Errorf("the document has not the EndpointSlices as they came: %s", rec.Document)
		}
	}
}

// listOf returns a list of slices of the service default/web. Each is given from
// its address type on.
func listOf(slices ...string) []byte {
	for i, s := range slices {
		slices[i] = fmt.Sprintf(`{"metadata":{"name":"s%d","namespace":"default","resourceVersion":"%d","labels":{"kubernetes.io/service-name":"web"}},%s}`, i, 9+i, s)
	}
	return fmt.Appendf(nil, `{"metadata":{"resourceVersion":"20"},"items":[%s]}`, strings.Join(slices, ","))
}

func TestEachKindOfEndpointIsMapped(t *testing.T) {
	for _, row := range []struct {
		name, want string
		slices     []string
	}{
		{"an endpoint in two slices counts once, as the newer one says", "pod passing =tcp 10.0.0.2:81", []string{
			`"ports":[{"port":80}],"endpoints":[{"addresses":["10.0.0.1"],"conditions":{"ready":false},"targetRef":{"kind":"Pod","name":"pod","uid":"1"}}]`,
			`"ports":[{"port":81}],"endpoints":[{"addresses":["10.0.0.2"],"targetRef":{"kind":"Pod","name":"pod","uid":"1"}}]`}},
		{"slices are joined", "10.0.0.1 passing =tcp 10.0.0.1:80\n10.0.0.2 passing =tcp 10.0.0.2:80", []string{
			`"ports":[{"port":80}],"endpoints":[{"addresses":["10.0.0.1"]}]`, `"ports":[{"port":80}],"endpoints":[{"addresses":["10.0.0.2"]}]`}},
		{"a pod and the next one of the same name", "pod passing =tcp 10.0.0.2:80\npod@10.0.0.1 draining =tcp 10.0.0.1:80", []string{
			`"ports":[{"port":80}],"endpoints":[{"addresses":["10.0.0.2"],"targetRef":{"kind":"Pod","name":"pod","uid":"2"}},` +
				`{"addresses":["10.0.0.1"],"conditions":{"ready":false,"serving":true,"terminating":true},"targetRef":{"kind":"Pod","name":"pod","uid":"1"}}]`}},
		{"names", "db.example.com passing =tcp db.example.com:5432", []string{`"addressType":"FQDN","ports":[{"port":5432}],"endpoints":[{"addresses":["db.example.com"]}]`}},
		{"no ports", "10.0.0.1 passing = 10.0.0.1:0", []string{`"endpoints":[{"addresses":["10.0.0.1","10.0.0.9"]}]`}},
		{"all ports", "10.0.0.1 passing =udp 10.0.0.1:0", []string{`"ports":[{"protocol":"UDP"}],"endpoints":[{"addresses":["10.0.0.1"]}]`}},
		{"other protocols", "10.0.0.1 passing a=http2 10.0.0.1:1 b=kubernetes.io/h2c 10.0.0.1:2 c=sctp 10.0.0.1:3 d=tcp 10.0.0.1:4", []string{
			`"ports":[{"name":"a","port":1,"appProtocol":"http2"},{"name":"b","port":2,"appProtocol":"kubernetes.io/h2c"},{"name":"c","port":3,"protocol":"SCTP"},` +
				`{"name":"d","port":4,"appProtocol":"htpp"}],"endpoints":[{"addresses":["10.0.0.1"]}]`}},
		{"a machine", "10.0.0.1 passing =tcp 10.0.0.1:80 targetRef:Node/n1", []string{`"ports":[{"port":80}],"endpoints":[{"addresses":["10.0.0.1"],"targetRef":{"kind":"Node","name":"n1"}}]`}},
		{"only IPv6", "pod passing http=tcp fd00::1:80", []string{`"addressType":"IPv6","ports":[{"name":"http","port":80}],"endpoints":[{"addresses":["fd00::1"],"targetRef":{"kind":"Pod","name":"pod"}}]`}},
	} {
		t.Run(row.name, func(t *testing.T) {
			rec, err := kubernetes.RecordOf("default/web", "", listOf(row.slices...))
			if err == nil {
				err = rec.Check()
			}
			if err != nil || len(rec.DataErrors) > 0 {
				t.Fatal(err, rec.DataErrors)
			}
			if got := describe(rec); got != row.want {
				t.Errorf("got\n%s\nwant\n%s", got, row.want)
			}
		})
	}
}

func TestWhatCannotBeReadCostsItselfAlone(t *testing.T) {
	const good = `{"addresses":["10.0.0.1"]}`
	for _, row := range []struct{ name, slice, want, dataError string }{
		{"an endpoint", `"ports":[{"port":80}],"endpoints":[` + good + `,{"addresses":7}]`, "10.0.0.1 passing =tcp 10.0.0.1:80", "EndpointSlice default/s0: endpoints[1]"},
		{"an endpoint without address", `"ports":[{"port":80}],"endpoints":[` + good + `,{}]`, "10.0.0.1 passing =tcp 10.0.0.1:80", "no address"},
		{"a port", `"ports":[{"port":80},{"name":"big","port":70000}],"endpoints":[` + good + `]`, "10.0.0.1 passing =tcp 10.0.0.1:80", `port "big": a number from 0 to 65535 expected`},
	} {
		t.Run(row.name, func(t *testing.T) {
			rec, err := kubernetes.RecordOf("default/web", "", listOf(row.slice))
			if err != nil {
				t.Fatal(err)
			}
			if got := describe(rec); got != row.want || len(rec.DataErrors) != 1 || !strings.Contains(rec.DataErrors[0].String(), row.dataError) {
				t.Errorf("got\n%s\nwith the data errors %q; want\n%s\nand %q", got, rec.DataErrors, row.want, row.dataError)
			}
		})
	}
	_, err := kubernetes.RecordOf("default/web", "", listOf(`"endpoints":[{"addresses":7}]`))
	if err == nil || !strings.Contains(err.Error(), "nothing else is left") {
		t.Errorf("nothing can be read, and the error is %v", err)
	}
}

// A Service that was deleted takes its EndpointSlices with it, which Kubernetes
// deletes a moment later.
func TestSlicesOfADeletedServiceDoNotCount(t *testing.T) {
	list, err := os.ReadFile("testdata/slices.json")
	if err != nil {
		t.Fatal(err)
	}
	other := strings.ReplaceAll(webService, `"web"`, `"other"`)
	if rec, err := kubernetes.RecordOf("default/web", other, list); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("got %v, %v, want ErrNotFound", rec, err)
	}
	if _, err := kubernetes.RecordOf("default/other", other, list); err != nil {
		t.Errorf("a Service without EndpointSlices: %v", err)
	}
}

func FuzzRecord(f *testing.F) {
	list, err := os.ReadFile("testdata/slices.json")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(webService, list)
	f.Add("", listOf(`"ports":null,"endpoints":[{"addresses":["10.0.0.1"],"conditions":{}},{"addresses":[]}]`))
	f.Add(`{"metadata":{"name":"web","namespace":"default","labels":7}}`, []byte(`{"metadata":{"resourceVersion":"1"},"items":null}`))
	f.Fuzz(func(t *testing.T, service string, list []byte) {
		rec, err := kubernetes.RecordOf("default/web", service, list)
		if err != nil {
			return
		}
		if !json.Valid(rec.Document) {
			t.Errorf("the document is %q", rec.Document)
		}
		if !rec.Metadata.Sorted() {
			t.Errorf("metadata %v are not sorted", rec.Metadata)
		}
		if rec.Check() == nil {
			rec.Seal(1)
		}
	})
}
