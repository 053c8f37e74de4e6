package nacos_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/internal/model/nacosmeta"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/agentcard"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// catalogs starts a node with the registries nacos and other of a kind, which hold these records.
func catalogs(t *testing.T, kind registry.Kind, s setup, ofNacos, others []*registry.Record) *node {
	t.Helper()
	s.places = append(s.places, nacos.Place{Registry: "nacos", Kind: kind, Nacos: true}, nacos.Place{Registry: "other", Kind: kind})
	if s.sources == nil {
		s.sources = map[string]registry.Source{}
	}
	for name, records := range map[string][]*registry.Record{"nacos": ofNacos, "other": others} {
		if s.sources[name] == nil {
			s.sources[name] = holding(name, records...)
		}
	}
	return start(t, s)
}

func holding(name string, records ...*registry.Record) *registrytest.Fake {
	f := registrytest.NewFake(name)
	for _, rec := range records {
		f.PutRecord(rec)
	}
	return f
}

func failing(name string) *registrytest.Fake {
	f := holding(name)
	f.SetError(errors.New("it is down"))
	return f
}

// asks returns an answer, or the type and the code of a refusal.
func (c *client) asks(kind string, request object) string {
	body, err := c.Ask(kind, request)
	if r, ok := errors.AsType[*nacostest.Refusal](err); ok {
		return fmt.Sprint(r.Kind, " ", r.ErrorCode)
	}
	must(c.t, err)
	return string(body)
}

func contains(t *testing.T, got string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if absent, not := strings.CutPrefix(part, "!"); strings.Contains(got, absent) == not {
			t.Errorf("got %s\nwant %s", got, part)
		}
	}
}

func agentOf(t *testing.T, name, card string) *registry.Record {
	t.Helper()
	rec, err := agentcard.Record(name, []byte(card))
	must(t, err)
	return rec
}

// replicated is an agent of Nacos with two replicas, a third of another transport, and an older version.
func replicated(t *testing.T, name string, mark addresses.Mark) *registry.Record {
	rec := agentOf(t, name, `{"name":"x","version":"2","url":"http://a","preferredTransport":"JSONRPC","additionalInterfaces":[
		{"url":"http://a","transport":"JSONRPC"},{"url":"http://b","transport":"JSONRPC"},{"url":"c:1","transport":"GRPC"}]}`)
	mark.Set(rec)
	rec.Versions = append(rec.Versions, registry.Version{Version: "1", Document: []byte(`{"version":"1","big":12345678901234567890}`),
		Metadata: registry.Metadata{{Key: nacosmeta.Registration, Value: nacosmeta.ByURL}}})
	return rec
}

const queryAgent = "QueryAgentCardRequest"

func TestTheOtherTypeOfACardComesFromNacosUnlessAFilterHasASay(t *testing.T) {
	t.Parallel()
	nacos := startNacos(t, withWriter)
	n := catalogs(t, registry.KindAgent, setup{proxy: nacos}, []*registry.Record{replicated(t, "trip", addresses.Registered)}, nil)
	c, request := n.dial(nacostest.WriterToken), object{"agentName": "trip", "registrationType": "URL"}
	c.gets(queryAgent, request, "QueryAgentCardResponse 403") // the mock lets only its reader read
	if !heard(nacos, queryAgent, nacostest.WriterToken, `"registrationType":"URL"`) {
		t.Errorf("Nacos has heard %q", nacos.Heard())
	}
	n.setFilter("any", func(registry.Attrs, *registry.Record, *registry.Selection) error { return nil })
	c.gets(queryAgent, request, "QueryAgentCardResponse 400")
}

func TestAgentsAreFoundByVersionAndType(t *testing.T) {
	bare := agentOf(t, "bare", `{"name":"bare","url":"http://a"}`)
	bare.Document = nil
	plain := agentOf(t, "plain", `{"name":"Plain","version":"5","url":"http://a"}`)
	plain.Versions = nil // as in a file
	c := catalogs(t, registry.KindAgent, setup{}, []*registry.Record{replicated(t, "trip", addresses.Registered), replicated(t, "idle", addresses.Fallback), bare},
		[]*registry.Record{plain}).dial("")
	for request, want := range map[string][]string{
		`{"agentName":"trip"}`:                             {`"latestVersion":true`, `"registrationType":"SERVICE"`, `"name":"trip"`, `!skills`},
		`{"agentName":"trip","version":"1"}`:               {`"latestVersion":false`, `"registrationType":"URL"`, `12345678901234567890`},
		`{"agentName":"trip","version":"3"}`:               {"QueryAgentCardResponse 404"},
		`{"agentName":"trip","registrationType":"URL"}`:    {"QueryAgentCardResponse 400"},
		`{"agentName":"idle","registrationType":"URL"}`:    {`"url":"http://a",`},
		`{"agentName":"plain","registrationType":"OTHER"}`: {`"latestVersion":true`, `"registrationType":"URL"`, `"name":"plain"`},
		`{"agentName":"trip","namespaceId":"unknown"}`:     {"QueryAgentCardResponse 400"},
		`{"agentName":"plain","version":"5"}`:              {`"latestVersion":true`},
		`{"agentName":"plain","version":"6"}`:              {"QueryAgentCardResponse 404"},
		`{"agentName":"none"}`:                             {"QueryAgentCardResponse 404"},
		`{"agentName":"bare"}`:                             {"QueryAgentCardResponse 501"},
		`{"agentName":7}`:                                  {"QueryAgentCardResponse 400"},
		`{}`:                                               {"QueryAgentCardResponse 400"},
	} {
		var q object
		must(t, json.Unmarshal([]byte(request), &q))
		contains(t, c.asks(queryAgent, q), want...)
	}
}

func TestTheMainAddressRotatesAmongReplicas(t *testing.T) {
	c := catalogs(t, registry.KindAgent, setup{}, []*registry.Record{replicated(t, "trip", addresses.Registered)}, nil).dial("")
	seen := map[string]bool{}
	for range 64 {
		var said struct{ AgentCardDetailInfo struct{ URL string } }
		must(t, json.Unmarshal([]byte(c.asks(queryAgent, object{"agentName": "trip"})), &said))
		seen[said.AgentCardDetailInfo.URL] = true
	}
	if fmt.Sprint(seen) != "map[http://a:true http://b:true]" {
		t.Errorf("the main addresses are %v", seen)
	}
}

func TestACardOfA2AOneGetsTheFieldsThatClientsKnow(t *testing.T) {
	c := catalogs(t, registry.KindAgent, setup{}, nil, []*registry.Record{agentOf(t, "hotel", `{"name":"Hotel","signatures":[{}],"skills":[{"id":"book"}],
		"capabilities":{"streaming":true,"extendedAgentCard":true},"supportedInterfaces":[
		{"url":"http://new","protocolBinding":"GRPC","protocolVersion":"1.0"},{"url":"http://old","protocolBinding":"HTTP+JSON","protocolVersion":"0.3"}],
		"securitySchemes":{"k":{"apiKeySecurityScheme":{"location":"header","name":"K"}}},"securityRequirements":[{"schemes":{"k":{},"o":{"list":["r"]}}}]}`)}).dial("")
	contains(t, c.asks(queryAgent, object{"agentName": "hotel"}), "!signatures",
		`"additionalInterfaces":[{"transport":"HTTP+JSON","url":"http://old"}]`, `"preferredTransport":"HTTP+JSON","protocolVersion":"0.3"`, `true,"url":"http://old"`,
		`"pushNotifications":false,"stateTransitionHistory":false,"streaming":true`, `"skills":[{"description":"","id":"book","name":"book","tags":[]}]`,
		`"securitySchemes":{"k":{"in":"header","name":"K","type":"apiKey"}}`, `"security":[{"k":[],"o":["r"]}]`)
}

// A mirror denies the name denied, and sends clients to the host mirror instead of inner.
type mirror struct{}

func (mirror) Filter(_ registry.Attrs, rec *registry.Record, _ *registry.Selection) error {
	if rec.Key.Name == "denied" {
		return &registry.Deny{Reason: "no"}
	}
	return nil
}

func (mirror) Rewrite(_ registry.Attrs, _ *registry.Record, _ int, doc []byte) ([]byte, error) {
	return bytes.ReplaceAll(doc, []byte("//inner"), []byte("//mirror")), nil
}

// guarded has a token that may not read the name foreign.
var guarded = setup{tokens: []httpd.Token{token("app", "read", "*/mine", "*/denied")}}

func (n *node) mirrored() *node {
	n.filters.Store(&[]registry.NamedFilter{{Name: "mirror", Filter: mirror{}, Rewriter: mirror{}}})
	n.port.FiltersChanged()
	return n
}

func TestTokensAndFiltersApplyToAgents(t *testing.T) {
	const card = `{"name":"x","url":"http://inner"}`
	n := catalogs(t, registry.KindAgent, guarded, []*registry.Record{agentOf(t, "mine", card), agentOf(t, "denied", card), agentOf(t, "foreign", card)}, nil).mirrored()
	c := n.dial("app-secret")
	for name, want := range map[string]string{"mine": `"url":"http://mirror"`, "denied": "Response 404", "foreign": "Response 404"} {
		contains(t, c.asks(queryAgent, object{"agentName": name}), want)
	}
	contains(t, n.dial("").asks(queryAgent, object{"agentName": "mine"}), "Response 403")
}

func TestAnAgentIsNotCalledMissingDuringAnOutage(t *testing.T) {
	c := catalogs(t, registry.KindAgent, setup{sources: map[string]registry.Source{"nacos": failing("nacos")}}, nil, nil).dial("")
	contains(t, c.asks(queryAgent, object{"agentName": "trip"}), "QueryAgentCardResponse 502")
}
