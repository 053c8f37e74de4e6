package agentcard_test

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/agentcard"
)

const cardOfVersion1 = `{
  "name": "Trips", "description": "Plans trips", "version": "2.1.0",
  "provider": {"organization": "Example", "url": "https://example.com"},
  "supportedInterfaces": [
    {"url": "https://trips.example.com/a2a", "protocolBinding": "JSONRPC", "protocolVersion": "1.0"},
    {"url": "trips.example.com:443", "protocolBinding": "GRPC", "protocolVersion": "1.0"},
    {"url": "https://trips.example.com/v1", "protocolBinding": "HTTP+JSON", "protocolVersion": "1.0"}],
  "capabilities": {"streaming": true}, "defaultInputModes": ["text/plain"], "defaultOutputModes": ["text/plain"],
  "skills": [{"id": "plan", "name": "Plan", "tags": ["x"]}, {"id": "book", "name": "Book", "tags": []}],
  "signatures": [{"protected": "e30", "signature": "AA"}]
}`

const cardOfVersion03 = `{"protocolVersion":"0.3.0","name":"Trips","description":"","version":"1","url":"https://trips.example.com/a2a",
  "preferredTransport":"GRPC","additionalInterfaces":[{"url":"https://trips.example.com/a2a","transport":"GRPC"},{"url":"https://trips.example.com/v1","transport":"HTTP+JSON"}],
  "skills":null,"provider":null,"signatures":[]}`

func record(t testing.TB, card string) *registry.Record {
	t.Helper()
	r, err := agentcard.Record("trips", []byte(card))
	if err != nil {
		t.Fatalf("%s: %v", card, err)
	}
	return r
}

// lines returns an instance in each line: its id, address, protocol, version
// and metadata.
func lines(r *registry.Record) string {
	var b strings.Builder
	for i := range r.Instances {
		in := &r.Instances[i]
		e := in.Main()
		fmt.Fprintf(&b, "%s %s %s %t %s %v\n", in.ID, e.URL, e.Protocol, e.TLS, in.Version, in.Metadata)
	}
	return b.String()
}

func TestACardOfEachVersionBecomesARecord(t *testing.T) {
	for _, row := range []struct{ card, instances, metadata string }{
		{cardOfVersion1, "jsonrpc-0 https://trips.example.com/a2a jsonrpc true 2.1.0 [{protocol_version 1.0}]\n" +
			"grpc-1 trips.example.com:443 grpc false 2.1.0 [{protocol_version 1.0}]\n" +
			"http+json-2 https://trips.example.com/v1 http true 2.1.0 [{protocol_version 1.0}]\n",
			"[{description Plans trips} {protocol_version 1.0} {provider Example} {signed true} {skills plan,book} {title Trips}]"},
		{cardOfVersion03, "grpc-0 https://trips.example.com/a2a grpc true 1 [{protocol_version 0.3}]\n" +
			"http+json-1 https://trips.example.com/v1 http true 1 [{protocol_version 0.3}]\n",
			"[{protocol_version 0.3} {title Trips}]"},
		// An agent that speaks both versions has the fields of both.
		{`{"name":"Trips","url":"http://a.test/","protocolVersion":"0.3","preferredTransport":"JSONRPC","supportedInterfaces":[
			{"url":"http://a.test/","protocolBinding":"JSONRPC","protocolVersion":"1.0"},{"url":"http://a.test/","protocolBinding":"JSONRPC","protocolVersion":"0.3"}]}`,
			"jsonrpc-0 http://a.test/ jsonrpc false  [{protocol_version 1.0}]\njsonrpc-1 http://a.test/ jsonrpc false  [{protocol_version 0.3}]\n",
			"[{protocol_version 1.0} {title Trips}]"},
		{`{"name":"Trips","url":"http://a.test/"}`, "jsonrpc-0 http://a.test/ jsonrpc false  []\n", "[{title Trips}]"},
		{`{"name":"Trips","skills":{}}`, "", "[{title Trips}]"},
	} {
		r := record(t, row.card)
		if got := lines(r); got != row.instances {
			t.Errorf("instances of %s:\n%swant\n%s", row.card, got, row.instances)
		}
		if got := fmt.Sprint(r.Metadata); got != row.metadata {
			t.Errorf("metadata of %s:\n%s, want\n%s", row.card, got, row.metadata)
		}
		if err := r.Check(); err != nil || len(r.DataErrors) > 0 {
			t.Errorf("%s: %v, %v", row.card, err, r.DataErrors)
		}
		if string(r.Document) != row.card {
			t.Errorf("the document differs from the card: %s", r.Document)
		}
	}
}

func TestTheVersionOfACardIsTheLatest(t *testing.T) {
	r := record(t, cardOfVersion1)
	if r.Latest() != "2.1.0" || len(r.Versions) != 1 || string(r.Versions[0].Document) != cardOfVersion1 {
		t.Errorf("%+v", r.Versions)
	}
}

func TestAnInterfaceThatCannotBeReadCostsItselfAlone(t *testing.T) {
	r := record(t, `{"name":7,"version":"1","skills":[{"id":"a"},"b"],"supportedInterfaces":[{"url":"/a2a"},
		{"url":"http://a.test/","protocolBinding":"JSONRPC"},{"protocolBinding":"JSONRPC"},9]}`)
	if got, want := lines(r), "jsonrpc-1 http://a.test/ jsonrpc false 1 []\n"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	var dataErrors []string
	for _, f := range r.DataErrors {
		dataErrors = append(dataErrors, f.String())
	}
	want := []string{
		`supportedInterfaces[3]: an object expected, found 9`, `supportedInterfaces[0].url: "/a2a": an absolute URL expected`,
		`supportedInterfaces[2].url: missing`, `supportedInterfaces[3].url: missing`, `skills[1]: an object expected, found "b"`, `name: a text expected, found 7`,
	}
	slices.Sort(dataErrors)
	slices.Sort(want)
	if !slices.Equal(dataErrors, want) {
		t.Errorf("data errors:\n%s\nwant\n%s", strings.Join(dataErrors, "\n"), strings.Join(want, "\n"))
	}
}

func TestWhatIsNoCardIsAnError(t *testing.T) {
	for _, card := range []string{"", "<html>", "[]", "null", `{"error":"not found"}`, cardOfVersion1[:200]} {
		if r, err := agentcard.Record("trips", []byte(card)); err == nil || r != nil || !strings.HasPrefix(err.Error(), "no agent card: ") {
			t.Errorf("%q: %v, %v", card, r, err)
		}
	}
}

func TestAHugeCardHasBounds(t *testing.T) {
	r := record(t, `{"name":"a","supportedInterfaces":[{}`+strings.Repeat(`,{"url":"http://a.test/"}`, 20_000)+`]}`)
	if len(r.Instances) != 999 || len(r.DataErrors) != 2 {
		t.Errorf("%d instances, %v", len(r.Instances), r.DataErrors)
	}
}

// The work must not grow with the square of their number.
func TestManyInterfacesWithOneURLAreReadInTime(t *testing.T) {
	const number = 500
	var one, two []string
	for i := range number {
		one = append(one, fmt.Sprintf(`{"url":"http://a.test/","protocolBinding":"A%d"}`, i))
		two = append(two, fmt.Sprintf(`{"url":"http://a.test/","transport":"B%d"}`, i))
	}
	card := fmt.Sprintf(`{"name":"a","supportedInterfaces":[%s],"additionalInterfaces":[%s]}`, strings.Join(one, ","), strings.Join(two, ","))
	if n := testing.AllocsPerRun(1, func() { record(t, card) }); n > 200*number {
		t.Errorf("%.0f allocations for %d interfaces", n, 2*number)
	}
}

func FuzzRecord(f *testing.F) {
	f.Add([]byte(cardOfVersion1))
	f.Add([]byte(cardOfVersion03))
	f.Add([]byte(`{"name":"a","url":"a:1","supportedInterfaces":[{"url":"%"},null],"additionalInterfaces":[[]],"signatures":{}}`))
	f.Fuzz(func(t *testing.T, card []byte) {
		before := bytes.Clone(card)
		r, err := agentcard.Record("trips", card)
		if err != nil {
			return
		}
		if !bytes.Equal(r.Document, before) {
			t.Error("the document differs from the card")
		}
		if !r.Metadata.Sorted() || r.Key.Name != "trips" {
			t.Errorf("%+v", r)
		}
		for key, value := range maps.Collect(r.Metadata.All()) {
			if value == "" {
				t.Errorf("%s is empty", key)
			}
		}
		if r.Check() == nil {
			r.Seal(1)
		}
	})
}
