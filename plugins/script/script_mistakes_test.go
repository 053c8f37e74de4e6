package script_test

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/registry"
)

// depot has two services, and reports errors in the ways that registries do.
func depot(w http.ResponseWriter, r *http.Request) {
	const hosts = `[{"app": "web", "ip": "10.0.0.1", "port": 80, "state": "UP"}, {"app": "db", "ip": "10.0.0.2", "port": 81, "state": "UP"}]`
	switch r.URL.Path {
	case "/wrapped":
		fmt.Fprintf(w, `{"hosts": %s, "next": "2"}`, hosts)
	case "/paged":
		w.Header().Set("X-Next-Page", map[string]string{"": "2", "1": "2", "2": r.URL.Query().Get("last")}[r.URL.Query().Get("page")])
		fmt.Fprint(w, hosts)
	case "/large":
		fmt.Fprintf(w, `{"hosts": %s, "note": "%02000000d"}`, hosts, 0)
	case "/bad":
		http.Error(w, "the parameter dc is required", http.StatusBadRequest)
	case "/page":
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprint(w, "<html>")
	case "/echo":
		w.WriteHeader(http.StatusUnauthorized)
		fmt.Fprintf(w, `{"error": "no such key: %s %s %s", "refresh_token": "hidden-1"}`, r.Header.Get("X-Who"), r.URL.Query().Get("who"), r.Header.Get("X-Api-Key"))
	case "/vault":
		fmt.Fprintf(w, `{"message": "for %s", "dsn": "hidden-2", "pin": 7654321, "list": ["hidden-3"], "cut": "hidden-4%02000d"}`, r.Header.Get("X-Who"), 0)
	case "/login":
		fmt.Fprint(w, "hidden-5")
	default:
		fmt.Fprint(w, hosts)
	}
}

// logOfPolls returns the log of a script after three polls, or after the first that fails.
func logOfPolls(t *testing.T, code string) string {
	t.Helper()
	const prelude = `const get = async (path = "/", options) => (await fetch(config.url + path, options)).json();
const each = (hosts, f) => ({records: hosts.map((h) => ({name: h.app, instances: [f(h)]})), complete: true, cursor: 1, wait_ms: 0});
const good = (h) => ({address: h.ip, port: h.port});
`
	set, a := openInSet(t, write(t, "kind: adapter, settings: [url, optional]", prelude+code), map[string]any{}, depot)
	ctx, enough := context.WithCancel(t.Context())
	defer enough()
	polls := 0
	_ = a.Watch(ctx, registry.Revision{}, nil, func(e registry.Event) { // the log has the error
		if e.Name == "" {
			if polls++; polls == 3 {
				enough()
			}
		}
	})
	var log strings.Builder
	for _, l := range set.Stats("r").Log(0).Lines {
		fmt.Fprintln(&log, l.Kind, l.Text, l.Outcome)
	}
	return log.String()
}

func polling(expression string) string { return "export const poll = async () => " + expression }

func TestTheLogNamesAnAdaptersMistakeOnce(t *testing.T) {
	t.Parallel()
	instances := func(fields string) string { return polling("each(await get(), (h) => ({" + fields + "}))") }
	for code, want := range map[string]string{
		instances(`host: h.ip`):                                             "notice left out: instances[0].host: unknown field",
		instances(`address: h.IP, port: 1`):                                 "notice left out: instances[0]: address or url expected",
		instances(`address: h.ip, port: h.Port`):                            "port is missing, NaN or 0",
		instances(`address: h.ip, port: Number(h.ip)`):                      "port is missing, NaN or 0",
		instances(`address: h.ip, port: h.state`):                           `instances[0].port: "UP": a number expected`,
		instances(`...good(h), health: h.state`):                            `health "UP": one of`,
		instances(`...good(h), health: h.state === "up" ? "" : "critical"`): "notice clients get no instance of any service: the instances are critical",
		instances("address: `${h.IP}`, port: 1"):                            `the instances have the address "undefined"`,
		instances(`...good(h), zone: h.Zone`):                               "notice zone is undefined in each instance",
		instances(`...good(h), registered: "today"`):                        "instances[0].registered",
		instances(`...good(h), zone: config.zoen ?? "a"`):                   "reads config.zoen, and settings in its manifest has only url, optional",
		instances(`...good(h), zone: get().zone ?? "a"`):                    "it has returned before a request was sent",
		instances(`...good(h)`) + ", List = () => []":                       "notice the node ignores the export List",

		polling(`each([...await get(), ...await get()], good)`):                `notice left out: several records have the name`,
		polling(`each([...await get(), {}], good)`):                            `notice left out: emit of "": name is empty`,
		polling(`each((await get()).hosts ?? [], good)`):                       "notice clients get no service: the adapter has returned no records",
		polling(`each(await get("/paged"), good)`):                             "notice the call has ended at an answer with the header X-Next-Page",
		polling(`each((await get("/wrapped")).hosts, good)`):                   "notice the call has ended at an answer with the field next",
		polling(`{ for (let n = 0; n < 12; n++) await get(); throw Error() }`): "notice one call sends the same request again and again",
		polling(`each(await get("/wrapped"), good)`):                           `answer 200 {"hosts": [{"app": "…", "ip": "…", "port": …, "state": "UP"}`,
		polling(`each(await get("/large"), good)`):                             `answer 200 {"hosts": [`,
		polling(`get("/bad")`):                                                 "answer 400 the parameter dc is required",
		polling(`get("/echo")`):                                                "notice a request that the registry refuses has no ${secret.NAME}",
		polling(`get("/", {headers: {a: "${secrets.token}"}})`):                "it fills in only ${secret.NAME}",
		polling(`get("/wrapped")`):                                             `poll returned {"hosts":[{"app":"…",`,
		polling(`get("/page")`):                                                "answer 200 no JSON, but text/html",
		polling(`each((await fetch(config.url)).json(), good)`):                "the script reads .map of a promise: await expected",
		polling(`fetch(config.url).json()`):                                    "the script reads .json of a promise: await expected",
		polling("fetch(`${config.URL}/hosts`)"):                                "config.URL is not set, and the configuration has url",
		polling(`({records: [], complete: true, wait_ms: 2000})`):              "poll returned no cursor; add one",
		polling(`({records: {web: []}, cursor: 1})`):                           `poll returned {"web":[]} as records; an array expected`,
	} {
		if log := logOfPolls(t, code); strings.Count(log, want) != 1 {
			t.Errorf("%s: want %q once in\n%s", code, want, log)
		}
	}
}

func TestTheLogNamesTheMistakesOfALookup(t *testing.T) {
	t.Parallel()
	cases := [][2]string{
		{`({instances: [{address: "a", port: 1}, {host: "b"}]})`, "left out: instances[1].host: unknown field"},
		{`({instances: [{address: "a"}]})`, `instance "a": port is missing`},
		{`({instances: [{address: "a", port: 1, weight: 0}]})`, "its instances have the weight 0"},
		{`({instances: (await get("/")).json().hosts ?? []})`, "reads .hosts of a promise"},
		{`({instances: [{address: "a", port: 1}], revision: 7})`, "ignores the field revision"},
	}
	var expressions []string
	for _, c := range cases {
		expressions = append(expressions, c[0])
	}
	set, a := openInSet(t, write(t, "kind: adapter", lookups(expressions...)), map[string]any{}, depot)
	for n, c := range cases {
		if _, err := a.Lookup(t.Context(), strconv.Itoa(n), nil); err != nil {
			t.Error(err)
		}
		if notices := fmt.Sprint(set.Stats("r").Notices()); !strings.Contains(notices, c[1]) {
			t.Errorf("%s: want %q in %s", c[0], c[1], notices)
		}
	}
}

func TestASoundAdapterGetsNoNotice(t *testing.T) {
	t.Parallel()
	log := logOfPolls(t, polling(`each(await get(), (h) => ({...good(h), zone: h.app === "db" ? config.optional ?? "a" : undefined}))`))
	if strings.Count(log, "http ") != strings.Count(log, "\n") {
		t.Error(log)
	}
}

func TestAnAdapterThatReadsAllPagesGetsNoNotice(t *testing.T) {
	t.Parallel()
	for _, queries := range [][2]string{{"page=1", "page=2"}, {"page=1", "page=2&last=1"}, {"page=2", "page=1"}} {
		code := fmt.Sprintf(`(await get("/paged?%s"), each(await get("/paged?%s"), good))`, queries[0], queries[1])
		if log := logOfPolls(t, polling(code)); strings.Contains(log, "notice") || !strings.Contains(log, "200") {
			t.Errorf("%v:\n%s", queries, log)
		}
	}
}

func TestTheStartOfAnAnswerHasNoSecret(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]string{
		"/echo?who=hidden": `answer 401 {"error": "no such key: *** *** ***", "refresh_token": "***"}`,
		"/vault":           `answer 200 {"message": "for ***", "dsn": "…", "pin": …, "list": ["…"], "cut": "…"…`,
		"/login":           "answer 200 no JSON",
	} {
		log := logOfPolls(t, polling(`{ await fetch(config.url + "`+path+`", {headers: {"X-Who": "${secret.token}", "X-Api-Key": "plain"}}); throw Error() }`))
		if !strings.Contains(log, want) || strings.Contains(log, "hidden") {
			t.Errorf("want %s in\n%s", want, log)
		}
	}
}

func TestAFixtureNamesWhatTheNodeIgnoresOfAFilter(t *testing.T) {
	t.Parallel()
	testkit.WithoutRace(t) // as for adapters
	f, err := filter.ReadFixture(testkit.Files(t, "f.yaml", "service: {name: web, instances: [{address: a, port: 1}]}\ncases: [{succeeds: true}]"))
	if err != nil {
		t.Fatal(err)
	}
	for code, want := range map[string]string{
		"filter = (all) => all, cachable = true":               "ignores the export cachable",
		"filter = (all) => all.map((i) => ({...i, wight: 2}))": "ignores the field wight of an instance",
		`filter = () => ({deny: 403, message: "no"})`:          "ignores the field message of a refusal",
	} {
		m, err := modules.Load(write(t, "kind: filter, may: [deny]", "export const "+code), "", "")
		if err != nil {
			t.Fatal(err)
		}
		if results := f.Results(m, discard); len(results[0].Notices) != 1 || !strings.Contains(results[0].Notices[0].Text, want) {
			t.Errorf("%s: want %q in %+v", code, want, results)
		}
	}
}
