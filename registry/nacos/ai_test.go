package nacos_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos"
)

// openCatalog returns a source of MCP servers or agents that polls every second.
func openCatalog(t testing.TB, kind registry.Kind, o nacos.Options) *nacos.Catalog {
	t.Helper()
	o.Kind, o.Documents, o.Poll = kind, true, time.Second
	c, err := nacos.NewCatalog(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func find(t testing.TB, c *nacos.Catalog, name string) *registry.Record {
	t.Helper()
	rec, err := c.Lookup(t.Context(), name, nil)
	if err != nil {
		t.Fatal(err)
	}
	return rec
}

// An mcpServer is an MCP server that a test publishes. Nacos keeps the addresses
// of a server that is gone, so each test has names of its own.
type mcpServer struct{ name, version, protocol, endpoint string }

// publish publishes a version, with POST for the first.
func (s *realServer) publish(t testing.TB, method string, m mcpServer) {
	t.Helper()
	specification := fmt.Sprintf(`{"protocol":%q,"frontProtocol":%[1]q,"name":%q,"description":"Weather of <towns> & villages",
		"versionDetail":{"version":%q},"remoteServerConfig":{"exportPath":"/mcp"}}`, m.protocol, m.name, m.version)
	s.does(t, method, "/v3/admin/ai/mcp", url.Values{
		"serverSpecification": {specification}, "endpointSpecification": {`{"type":"DIRECT","data":` + m.endpoint + `}`}, "latest": {"true"},
	})
}

// remove removes an MCP server. Its id is needed because Nacos refuses some names.
func (s *realServer) remove(t testing.TB, name string) {
	t.Helper()
	var list struct {
		Data struct{ PageItems []struct{ ID, Name string } }
	}
	if err := json.Unmarshal(s.does(t, http.MethodGet, "/v3/admin/ai/mcp/list", url.Values{"pageNo": {"1"}, "pageSize": {"100"}}), &list); err != nil {
		t.Fatal(err)
	}
	for _, item := range list.Data.PageItems {
		if item.Name == name {
			s.does(t, http.MethodDelete, "/v3/admin/ai/mcp", url.Values{"mcpId": {item.ID}})
		}
	}
}

var times = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:]+Z`)

var ids = regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f-]{27}`)

// settled replaces the times and ids that Nacos gives by a word.
func settled(document []byte) string {
	return ids.ReplaceAllString(times.ReplaceAllString(string(document), "NOW"), "ID")
}

func TestAnMCPServerIsAnEntryOfAnMCPRegistry(t *testing.T) {
	s := useServer(t)
	c := openCatalog(t, registry.KindMCP, s.options())
	s.publish(t, http.MethodPost, mcpServer{"rain", "1.0.0", "mcp-streamable", `{"address":"10.1.1.1","port":"8090"}`})
	t.Cleanup(func() { s.remove(t, "rain") })

	const first = `{"server":{"name":"rain","description":"Weather of <towns> & villages","version":"1.0.0",` +
		`"remotes":[{"type":"streamable-http","url":"http://10.1.1.1:8090/mcp"}]},` +
		`"_meta":{"io.modelcontextprotocol.registry/official":{"status":"active","publishedAt":"NOW","updatedAt":"NOW","isLatest":true},` +
		`"io.github.edgecache/nacos":{"id":"ID","protocol":"mcp-streamable","frontProtocol":"mcp-streamable","enabled":true,` +
		`"remoteServerConfig":{"exportPath":"/mcp","serviceRef":{"namespaceId":"public","groupName":"mcp-endpoints","serviceName":"rain::1.0.0"}}}}}`
	rec := find(t, c, "rain")
	if got := settled(rec.Document); got != first {
		t.Errorf("the document is\n%s, want\n%s", got, first)
	}
	if in := rec.Instances; len(in) != 1 || in[0].Main().URL != "http://10.1.1.1:8090/mcp" || in[0].Version != "1.0.0" {
		t.Errorf("the instances are %+v", in)
	}
	if _, err := c.Lookup(t.Context(), "rain", rec); !errors.Is(err, registry.ErrNotModified) {
		t.Errorf("an unchanged server gives %v", err)
	}

	s.publish(t, http.MethodPut, mcpServer{"rain", "1.1.0", "mcp-sse", `{"address":"10.1.1.2","port":"443","transportProtocol":"https"}`})
	rec = find(t, c, "rain")
	var versions []string
	for _, v := range rec.Versions {
		versions = append(versions, v.Version+" "+strings.Join(v.Labels, ","))
	}
	if !slices.Equal(versions, []string{"1.1.0 latest", "1.0.0 "}) || rec.Instances[0].Main().URL != "https://10.1.1.2/mcp" {
		t.Errorf("after a second version, the versions are %q, the instances %+v", versions, rec.Instances)
	}
	if got, want := settled(rec.Versions[1].Document), strings.Replace(first, `"isLatest":true`, `"isLatest":false`, 1); got != want {
		t.Errorf("the first version is\n%s, want\n%s", got, want)
	}
}

func TestALocalMCPServerHasThePackageThatItsCommandNames(t *testing.T) {
	s := useServer(t)
	c := openCatalog(t, registry.KindMCP, s.options())
	s.does(t, http.MethodPost, "/v3/admin/ai/mcp", url.Values{"serverSpecification": {`{"protocol":"stdio","frontProtocol":"stdio","name":"files","description":"Files","versionDetail":{"version":"0.1.0"},
		"localServerConfig":{"mcpServers":{"files":{"command":"npx","args":["-y","@example/files@1.2.3","/tmp"],"env":{"KEY":"secret"}}}}}`}})
	t.Cleanup(func() { s.remove(t, "files") })
	rec := find(t, c, "files")
	const want = `"packages":[{"registryType":"npm","identifier":"@example/files","version":"1.2.3","runtimeHint":"npx","transport":{"type":"stdio"},` +
		`"packageArguments":[{"type":"positional","valueHint":"argument_1","isRequired":true}],"environmentVariables":[{"name":"KEY"}]}]`
	if !strings.Contains(string(rec.Document), want) {
		t.Errorf("the document is\n%s, without\n%s", rec.Document, want)
	}
	if transports, _ := rec.Metadata.Get("transports"); transports != "stdio" || len(rec.Instances) != 0 {
		t.Errorf("the transports are %q, the instances %v", transports, rec.Instances)
	}
}

// Nacos 3.1 lists such a server, and refuses its name in every request.
func TestANameWithASlashIsFound(t *testing.T) {
	s := useServer(t)
	const name = "io.github.example/weather"
	c := openCatalog(t, registry.KindMCP, s.options())
	for range 2 { // the second time, it has another id
		s.publish(t, http.MethodPost, mcpServer{name, "1.0.0", "mcp-streamable", `{"address":"10.1.1.1","port":"8090"}`})
		if rec := find(t, c, name); rec.Latest() != "1.0.0" || len(rec.Instances) != 1 {
			t.Errorf("it is %+v", rec)
		}
		s.remove(t, name)
	}
	if _, err := c.Lookup(t.Context(), "io.github.example/none", nil); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("a name with a slash that does not exist gives %v", err)
	}
}

const trip = `{"protocolVersion":"0.3.0","name":"trip","description":"Trips","version":"1.0.0","capabilities":{"streaming":true},` +
	`"skills":[{"id":"plan","name":"Plan","description":"plans","tags":["a"]}],"url":"https://trip.example/a2a","preferredTransport":"JSONRPC",` +
	`"provider":{"organization":"Example","url":"https://example.com"},"defaultInputModes":["text"],"defaultOutputModes":["text"]}`

func (s *realServer) publishAgent(t testing.TB, method, registration, card string) {
	t.Helper()
	s.does(t, method, "/v3/admin/ai/a2a", url.Values{"registrationType": {registration}, "setAsLatest": {"true"}, "agentCard": {card}})
}

func (s *realServer) removeAgent(t testing.TB, name string) {
	t.Helper()
	s.does(t, http.MethodDelete, "/v3/admin/ai/a2a", url.Values{"agentName": {name}})
}

func TestAnAgentsCardIsFreeOfWhatNacosAdds(t *testing.T) {
	s := useServer(t)
	s.publishAgent(t, http.MethodPost, "URL", trip)
	t.Cleanup(func() { s.removeAgent(t, "trip") })
	overHTTP := s.options()
	overHTTP.Transport = "http"
	for transport, o := range map[string]nacos.Options{"gRPC": s.options(), "HTTP": overHTTP} {
		rec := find(t, openCatalog(t, registry.KindAgent, o), "trip")
		if string(rec.Document) != trip {
			t.Errorf("over %s the card is\n%s, want\n%s", transport, rec.Document, trip)
		}
		if len(rec.Instances) != 1 || rec.Instances[0].Main().URL != "https://trip.example/a2a" || rec.Latest() != "1.0.0" {
			t.Errorf("over %s the record is %+v", transport, rec)
		}
	}

	s.publishAgent(t, http.MethodPut, "URL", strings.Replace(trip, "1.0.0", "1.1.0", 1))
	rec := find(t, openCatalog(t, registry.KindAgent, s.options()), "trip")
	if len(rec.Versions) != 2 || rec.Latest() != "1.1.0" || rec.Versions[1].Version != "1.0.0" || string(rec.Versions[1].Document) != trip {
		t.Errorf("after a second version, the versions are %+v", rec.Versions)
	}
}

// follow runs a watch, again and again as the engine does, and sends a word for
// each of its events but signs of life. Of several watches that end before they
// tell anything, it sends one word.
func follow(t testing.TB, c *nacos.Catalog, names ...string) <-chan string {
	events := make(chan string)
	last := ""
	ctx, cancel := context.WithCancel(context.Background())
	tell := func(event string) {
		if event == "lost" && last == event {
			return
		}
		last = event
		select {
		case events <- event:
		case <-ctx.Done():
		}
	}
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			err := c.Watch(ctx, registry.Revision{}, names, func(e registry.Event) {
				switch e.Kind {
				case registry.EventUpsert:
					tell(e.Name + " " + e.Record.Latest())
				case registry.EventDelete:
					tell(e.Name + " gone")
				case registry.EventSynced:
					tell("synced")
				}
			})
			if ctx.Err() == nil && last != "lost" {
				t.Log("the watch has ended: ", err)
			}
			tell("lost")
			select { // the engine waits, too
			case <-time.After(50 * time.Millisecond):
			case <-ctx.Done():
			}
		}
	})
	t.Cleanup(func() { cancel(); running.Wait() })
	return events
}

func heard(t testing.TB, events <-chan string, want ...string) {
	t.Helper()
	for _, want := range want {
		select {
		case got := <-events:
			if got != want {
				t.Fatalf("the watch tells %q, want %q", got, want)
			}
		case <-time.After(time.Minute):
			t.Fatalf("the watch does not tell %q", want)
		}
	}
}

func TestAWatchTellsWhatChangesInACatalog(t *testing.T) {
	s := useServer(t)
	s.publish(t, http.MethodPost, mcpServer{"sky", "1.0.0", "mcp-streamable", `{"address":"10.1.1.1","port":"8090"}`})
	events := follow(t, openCatalog(t, registry.KindMCP, s.options()), "sky", "none")
	heard(t, events, "sky 1.0.0", "synced")
	s.publish(t, http.MethodPut, mcpServer{"sky", "1.1.0", "mcp-streamable", `{"address":"10.1.1.1","port":"8091"}`})
	heard(t, events, "sky 1.1.0")
	s.remove(t, "sky")
	heard(t, events, "sky gone")
}
