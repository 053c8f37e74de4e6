package nacos_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nacosclient"
)

// springBlock returns the block of code in a language in the manual's section for users of Spring AI Alibaba.
func springBlock(t *testing.T, language string) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/connect/nacos-clients.md")
	_, section, _ := strings.Cut(string(page), "### Spring AI Alibaba\n")
	_, block, found := strings.Cut(section, "```"+language+"\n")
	if !found {
		t.Fatalf("the page has no block of %s: %v", language, err)
	}
	block, _, _ = strings.Cut(block, "```")
	return block
}

type ports struct{ HTTP, Nacos string }

// springNode starts the node of that page in front of the Nacos at address. more is a further registry.
func springNode(t *testing.T, dir, address, more string, sets ...string) (at ports, node *testkit.Node) {
	t.Helper()
	password := filepath.Join(dir, "nacos.password")
	if err := os.WriteFile(password, []byte(readerPassword), 0o600); err != nil {
		t.Fatal(err)
	}
	port, err := testkit.FreePortWith(1000)
	if err != nil {
		t.Fatal(err)
	}
	at = ports{HTTP: testkit.Address(t), Nacos: fmt.Sprint("127.0.0.1:", port)}
	text := strings.NewReplacer("127.0.0.1:8848", at.Nacos, "10.0.0.1:8848", address, "username: edgecache", "poll: 300ms, username: "+reader,
		"./nacos.password", password).Replace(springBlock(t, "yaml")) + more
	var args []string
	for _, set := range append(sets, "node.data_dir="+filepath.Join(dir, "data"), "http.listen="+at.HTTP, "admin.listen=127.0.0.1:0", "http.drain=0s") {
		args = append(args, "--set", set)
	}
	return at, serve(t, text, args...)
}

func loginAt(address string) nacosclient.Properties {
	return nacosclient.Properties{"serverAddr": address, "username": administrator, "password": administratorPassword}
}

// travel is a card as Spring AI Alibaba publishes it.
const travel = `{"protocolVersion":"0.3.0","name":"travel","description":"Trips","version":"1.0.0","url":"http://127.0.0.1:1/a2a","preferredTransport":"JSONRPC",
	"capabilities":{"streaming":true,"pushNotifications":false,"stateTransitionHistory":false},"supportsAuthenticatedExtendedCard":false,
	"skills":[{"id":"plan","name":"Plan","description":"Plans a journey","tags":[]}],"defaultInputModes":["text"],"defaultOutputModes":["text"]}`

// modern is the card of an agent that Nacos does not know, in A2A 1.0 and with no more than it needs.
const modern = `{"name":"Hotel","version":"2","supportedInterfaces":[{"url":"http://127.0.0.1:3/a2a","protocolBinding":"JSONRPC","protocolVersion":"1.0"}],
	"skills":[{"id":"book"}],"securitySchemes":{"key":{"apiKeySecurityScheme":{"location":"header","name":"X-Key"}}},"securityRequirements":[{"schemes":{"key":{}}}]}`

// registerThrough registers an agent and an MCP server, with two versions each.
func registerThrough(t *testing.T, ai, admin, direct *nacosclient.Client) {
	// Nacos refuses a second version until it has indexed the first.
	indexed := func(method string, args ...any) {
		testkit.Eventually(t, method, func() error { return direct.Call(nil, method, args...) })
	}
	ai.Do(t, nil, "releaseAgentCard", json.RawMessage(strings.Replace(travel, "1.0.0", "0.9.0", 1)), "URL", true)
	indexed("getAgentCard", "travel")
	ai.Do(t, nil, "releaseAgentCard", json.RawMessage(travel), "SERVICE", true)
	ai.Do(t, nil, "registerAgentEndpoint", "travel", "1.0.0", "127.0.0.2", 81)
	spec := func(version string) json.RawMessage {
		return fmt.Appendf(nil, `{"name":"weather","description":"Weather","protocol":"mcp-sse","frontProtocol":"mcp-sse",
			"versionDetail":{"version":%q,"is_latest":true},"remoteServerConfig":{"exportPath":"/sse"}}`, version)
	}
	tools := json.RawMessage(`{"toolsMeta":{"off":{"enabled":false}},"tools":[{"name":"off","description":"Will it rain tomorrow","inputSchema":{}},
		{"name":"forecast","description":"Tells whether it rains","inputSchema":{"type":"object"}}]}`)
	admin.Do(t, nil, "createMcpServer", "public", "weather", spec("1.0.0"), tools, json.RawMessage(`{"type":"DIRECT","data":{"address":"127.0.0.3","port":"82"}}`))
	indexed("getMcpServer", "weather")
	ai.Do(t, nil, "releaseMcpServer", spec("1.1.0"), tools, nil)
	indexed("getMcpServer", "weather", "1.1.0")
	ai.Do(t, nil, "registerMcpServerEndpoint", "weather", "127.0.0.4", 83, "1.1.0")
}

// said returns what a call gives, or the code of its exception. It leaves out what the node says in
// addition: the date of each version, the scheme of an address, and that a card is not the latest.
func said(c *nacosclient.Client, call []any) any {
	var result json.RawMessage
	err := c.Call(&result, call[0].(string), call[1:]...)
	if e, ok := errors.AsType[*nacosclient.Exception](err); ok {
		return e.Code
	} else if err != nil {
		return err
	}
	var value any
	_ = json.Unmarshal(regexp.MustCompile(`"release_date":"[^"]*",|"protocol":"http",|,"latestVersion":false`).ReplaceAll(result, nil), &value)
	return value
}

func eventuallySame(t *testing.T, got, want *nacosclient.Client, calls ...[]any) {
	t.Helper()
	for _, call := range calls {
		testkit.Eventually(t, fmt.Sprint(call), func() error {
			if got, want := said(got, call), said(want, call); !reflect.DeepEqual(got, want) {
				return fmt.Errorf("the node says\n%v, and Nacos\n%v", got, want)
			}
			return nil
		})
	}
}

func discovers(t *testing.T, ai *nacosclient.Client, agent, want string) {
	t.Helper()
	testkit.Eventually(t, "Spring AI Alibaba finds "+agent, func() error {
		var found struct{ URL string }
		if err := ai.Call(&found, "discover", agent); err != nil || found.URL != want {
			return fmt.Errorf("%q, %v; want %q", found.URL, err, want)
		}
		return nil
	})
}

// followConsole runs the commands of the page. "…" in their output stands for anything.
func followConsole(t *testing.T, address string) {
	t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	steps := regexp.MustCompile(`\$ curl 'http://127.0.0.1:7400(.*)'\n(.*)\n`).FindAllStringSubmatch(springBlock(t, "console"), -1)
	if len(steps) == 0 {
		t.Fatal("the page has no commands")
	}
	for _, step := range steps {
		want := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(step[2]), "…", ".*"))
		testkit.Eventually(t, step[1], func() error {
			resp, err := client.Get("http://" + address + step[1])
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			if body, _ := io.ReadAll(resp.Body); !want.Match(body) {
				return fmt.Errorf("%s, want %s", body, step[2])
			}
			return nil
		})
	}
}

func TestSpringAIAlibabaMovesInAsItsPageSays(t *testing.T) {
	s, dir := useServer(t), t.TempDir()
	jvm := nacosclient.Start(t, nacosclient.Spring)
	hotel := scripted(t, map[string]string{"/.well-known/agent-card.json?": modern}).Address[0]
	more := fmt.Sprintf("  - {name: others, type: a2a, agents: [{name: hotel, url: %q}]}\n", hotel)
	at, node := springNode(t, dir, s.Address(), more)
	if got := springBlock(t, "properties"); !strings.Contains(springBlock(t, "yaml"), `listen: "`+strings.TrimSpace(got[strings.Index(got, "=")+1:])) {
		t.Errorf("the node does not listen at %s", got)
	}
	t.Cleanup(func() {
		s.remove(t, "weather")
		s.does(t, http.MethodDelete, "/v3/admin/ai/a2a", url.Values{"agentName": {"travel"}})
	})
	direct := loginAt(fmt.Sprintf("127.0.0.1:%d", s.Port))
	ai, admin, realAI, realAdmin := jvm.AI(t, loginAt(at.Nacos)), jvm.Admin(t, loginAt(at.Nacos)), jvm.AI(t, direct), jvm.Admin(t, direct)
	registerThrough(t, ai, admin, realAI)

	discovers(t, ai, "travel", "http://127.0.0.2:81")
	discovers(t, ai, "hotel", "http://127.0.0.1:3/a2a")
	followConsole(t, at.HTTP)
	reads := [][]any{
		{"getAgentCard", "travel"}, {"getAgentCard", "travel", "0.9.0"}, {"getAgentCard", "travel", "1.0.0", "SERVICE"}, {"getAgentCard", "travel", "9"},
		{"getAgentCard", "none"}, {"getMcpServer", "weather"}, {"getMcpServer", "weather", "1.1.0"}, {"getMcpServer", "none"},
	}
	eventuallySame(t, ai, realAI, reads...)
	var server struct{ ID string }
	realAdmin.Do(t, &server, "getMcpServerDetail", "weather")
	eventuallySame(t, admin, realAdmin, []any{"getMcpServerDetail", "public", "weather", "1.0.0"}, []any{"getMcpServerDetail", "public", nil, server.ID, nil},
		[]any{"getMcpServerDetail", "public", "weather", "9"}, []any{"getMcpServerDetail", "none"}, []any{"searchMcpServer", "eathe"}, []any{"listMcpServer", "eathe", 1, 10})

	t.Run("with the newest client", func(t *testing.T) {
		eventuallySame(t, nacosclient.Start(t, nacosclient.Newest).AI(t, loginAt(at.Nacos)), realAI, reads[0], reads[4], reads[7])
	})

	t.Run("after a restart without Nacos and without the proxy", func(t *testing.T) {
		before := map[int]any{0: said(ai, reads[0]), 1: said(ai, reads[1]), 5: said(ai, reads[5]), 6: said(ai, reads[6])}
		node.Terminate()
		dead, err := testkit.FreePortWith(1000)
		if err != nil {
			t.Fatal(err)
		}
		at, _ := springNode(t, dir, fmt.Sprintf("127.0.0.1:%d", dead), more, "nacos.proxy=off", "nacos.keep_configs=false")
		ai := jvm.AI(t, loginAt(at.Nacos))
		for i, want := range before {
			if got := said(ai, reads[i]); !reflect.DeepEqual(got, want) {
				t.Errorf("%v gives %v, want %v", reads[i], got, want)
			}
		}
		discovers(t, ai, "travel", "http://127.0.0.2:81")
		followConsole(t, at.HTTP)
		if got := said(ai, []any{"getAgentCard", "unheard-of"}); got != http.StatusBadGateway {
			t.Errorf("an agent that may exist gives %v", got)
		}
		for _, write := range [][]any{{"releaseAgentCard", json.RawMessage(travel)}, {"registerAgentEndpoint", "travel", "1.0.0", "127.0.0.2", 81}, {"registerMcpServerEndpoint", "weather", "127.0.0.4", 83}} {
			if err := ai.Call(nil, write[0].(string), write[1:]...); err == nil || !strings.Contains(err.Error(), "set nacos.proxy") {
				t.Errorf("%s: %v", write[0], err)
			}
		}
	})
	discovers(t, realAI, "travel", "http://127.0.0.1:1/a2a") // the registered address has ended with the connection
}
