package node

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
)

// pluginWords are in the error of each plugin here.
const pluginWords = "hush-hush"

func throwing(t *testing.T, kind, export string) string {
	return testkit.Files(t, "p.js", fmt.Sprintf("/* edgecache {name: p, kind: %s} */\nconst fail = () => { throw new Error(%q); };\n%s", kind, pluginWords, export))
}

func (f fleetNode) mustTellOnlyTheOperator(t *testing.T, answers map[string]string) {
	t.Helper()
	for way, got := range answers {
		if strings.Contains(got, pluginWords) {
			t.Errorf("%s quotes the plugin: %s", way, got)
		}
	}
	if got := answerOf(t, f.Addrs().Admin, "/v1/plugins", ""); !strings.Contains(got, pluginWords) {
		t.Errorf("the operator does not find the error: %s", got)
	}
}

func TestAFilterThatFailsIsAFaultAndNoClientReadsItsError(t *testing.T) {
	testkit.WithoutRace(t) // it compiles the engine of scripts
	t.Parallel()
	n := openFleetNode(t, "n", openPort+allPorts+hidingMember(t)+fmt.Sprintf("filters: [{name: f, plugin: %q}]\n", throwing(t, "filter", "export const filter = fail;")))
	n.awaitAnswer(t, "/v1/services/web", `^503 .*filter failed: f `)
	s := n.Status()
	if len(fault.Select(s.Faults, "f", fault.FilterFailing)) != 1 || len(s.Outages) != 1 || !strings.Contains(s.Outages[0].ClientsGet, "503") {
		t.Errorf("after one failure: %+v, %+v", s.Faults, s.Outages)
	}
	awaitMatch(t, `Answered:0 .*Cause:failed_filter`, func() string {
		for range enoughReads {
			answerOf(t, n.Addrs().HTTP, "/v1/services/web", "")
		}
		return fmt.Sprintf("%+v", n.Coverage())
	})
	n.mustTellOnlyTheOperator(t, n.answersForWeb(t))
}

func TestNoClientReadsTheErrorOfAnAdapterOrAHandler(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	n := openFleetNode(t, "n", openPort+allPorts+fmt.Sprintf(`registries:
  - {name: own, type: wasm, plugin: %q, allow: ["http://127.0.0.1:1"]}
  - {name: all, type: merge, of: [own, files]}
  - {name: files, type: file, path: %q}
  - {name: api, type: http, address: "service://own/web", listen: "127.0.0.1:0", handlers: [{plugin: %q, paths: [/handled]}]}
`, throwing(t, "adapter", "export const lookup = fail;"), testkit.Files(t, "s.yaml", "services: []"), throwing(t, "handler", "export default { fetch: fail };")))
	n.awaitAnswer(t, "/v1/registries/own/services/web", `^502 .*its plugin has given no answer`)
	for range 10 { // the circuit breaker quotes the last error
		answers := n.answersForWeb(t)
		answers["own"] = answerOf(t, n.Addrs().HTTP, "/v1/registries/own/services/web", "")
		for _, path := range []string{"/handled", "/balanced"} {
			answers[path] = answerOf(t, n.Status().Mirrors[0].Listen, path, "")
		}
		n.mustTellOnlyTheOperator(t, answers)
	}
}
