//go:build linux

package promises_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/registry"
)

// A protocol is a way to read from a node.
type protocol struct {
	name   string
	face   string          // as in http.faces; "": none
	kinds  []registry.Kind // nil: all that clients can name
	many   bool            // one request has all names
	single bool            // it has only the name that the client follows
	lists  bool            // it has the list of names, and no content
	public bool            // it has no tokens
	keeps  bool            // the client's library goes on with its last answer when it is refused
	// read returns an answer for each of the names of which the node has said
	// something. It may return others too. The error says why some are missing.
	read   func(n *node, names []string) ([]answer, error)
	follow func(n *node) // of a stream: fills the node's view, until the stream ends
}

// protocols needs a row for each face. The first that serves a kind is its cheapest way
// to all names.
var protocols = []*protocol{
	{name: "batch", many: true, read: readBatch},
	{name: "lookup", read: each(readLookup)},
	{name: "list", many: true, lists: true, read: readList},
	{name: "watch", many: true, read: viewOf("watch"), follow: followWatch},
	{name: "blocking", single: true, read: viewOf("blocking"), follow: followLookup},
	{name: "near", keeps: true, read: each(readNear)},
	{name: "grpc", kinds: []registry.Kind{service}, single: true, keeps: true, read: viewOf("grpc"), follow: followResolver},
	{name: "dns", kinds: []registry.Kind{service}, public: true, read: each(readDNS)},
	{name: "consul", face: "consul", kinds: []registry.Kind{service}, read: each(readConsul)},
	{name: "consul-blocking", face: "consul", kinds: []registry.Kind{service}, single: true, read: viewOf("consul-blocking"), follow: followConsul},
	{name: "nacos", kinds: []registry.Kind{service}, read: each(readNacos)},
	{name: "nacos-push", kinds: []registry.Kind{service}, single: true, read: viewOf("nacos-push"), follow: followNacos},
	{name: "prometheus", face: "prometheus", kinds: []registry.Kind{service}, many: true, read: readAll("/sd/prometheus?prefix=n")},
	{name: "mcp", face: "mcp", kinds: []registry.Kind{mcp}, read: each(readMCP)},
	{name: "mcp-list", face: "mcp", kinds: []registry.Kind{mcp}, many: true, read: readAll("/v0.1/servers?limit=100")},
	{name: "server-card", face: "catalog", kinds: []registry.Kind{mcp}, read: each(readOne("/mcp/%s/server-card"))},
	{name: "catalog", face: "catalog", kinds: []registry.Kind{agent, mcp}, many: true, read: readAll("/.well-known/ard.json")},
	{name: "a2a", face: "a2a", kinds: []registry.Kind{agent}, read: each(readOne("/a2a/%s/.well-known/agent-card.json"))},
	{name: "nacos-agent", kinds: []registry.Kind{agent}, read: each(readNacosAI("QueryAgentCardRequest", "agentName"))},
	{name: "nacos-mcp", kinds: []registry.Kind{mcp}, read: each(readNacosAI("QueryMcpServerRequest", "mcpName"))},
	{name: "tools", kinds: []registry.Kind{tools}, many: true, read: readTools},
	{name: "mcp-lookup", face: "mcp-server", kinds: []registry.Kind{service}, read: each(readByTool("lookup_service"))},
	{name: "mcp-describe", face: "mcp-server", kinds: []registry.Kind{mcp, tools}, read: each(readByTool("describe_server"))},
	{name: "kv-recurse", face: "consul", kinds: []registry.Kind{keys}, many: true, read: readTree},
	{name: "kv", face: "consul", kinds: []registry.Kind{keys}, read: each(readKey)},
	{name: "kv-raw", face: "consul", kinds: []registry.Kind{keys}, read: each(readRaw)},
	{name: "kv-keys", face: "consul", kinds: []registry.Kind{keys}, many: true, lists: true, read: readKeyList},
	{name: "kv-blocking", face: "consul", kinds: []registry.Kind{keys}, single: true, read: viewOf("kv-blocking"), follow: followKey},
	{name: "kv-tree", face: "consul", kinds: []registry.Kind{keys}, many: true, read: viewOf("kv-tree"), follow: followTree},
	{name: "mirror", kinds: []registry.Kind{mirrored}, many: true, read: each(readMirror)},
}

func (p *protocol) serves(kind registry.Kind) bool {
	return p.kinds == nil && !kind.Closed() || slices.Contains(p.kinds, kind)
}

// each makes a protocol of a function that reads one name.
func each(read func(n *node, name string) (answer, error)) func(*node, []string) ([]answer, error) {
	return func(n *node, names []string) (answers []answer, failure error) {
		for _, name := range names {
			if a, err := read(n, name); err != nil {
				failure = err
			} else {
				answers = append(answers, a)
			}
		}
		return answers, failure
	}
}

// absent returns the answer that there is no such name.
func (n *node) absent(during span, name string) answer {
	k := key{n.colour, name}
	return answer{span: during, asked: k, got: stamp{key: k}, claim: silent, age: unknownAge}
}

// answerIn returns the answer that a body gives for a name.
func (n *node) answerIn(during span, name string, body []byte) (answer, error) {
	a, found := n.absent(during, name), stampsIn(body)
	if len(found) == 0 {
		return a, fmt.Errorf("%s: no content in %.300s", name, body)
	}
	a.got = found[0]
	return a, nil
}

// freshness is what edgecache's own JSON says of an answer.
type freshness struct {
	AgeMS int64 `json:"age_ms"`
	Stale bool
}

func (f freshness) of(a answer) answer {
	a.age, a.claim = time.Duration(f.AgeMS)*time.Millisecond, claimOf(f.Stale)
	return a
}

func claimOf(isStale bool) claim {
	if isStale {
		return stale
	}
	return fresh
}

// aged adds the header Age to an answer.
func (res *response) aged(a answer) answer {
	if seconds, err := strconv.Atoi(res.header.Get("Age")); err == nil {
		a.age, a.rounding = time.Duration(seconds)*time.Second, time.Second
	}
	return a
}

// contacted adds what the headers of Consul's API say of an answer.
func (res *response) contacted(a answer) answer {
	a.claim = claimOf(res.header.Get("X-Consul-Lastcontact") != "0")
	return res.aged(a)
}

// one asks for a path that has one name, and leaves the claim to the caller.
func (n *node) one(format, name string) (answer, *response, error) {
	res, err := n.get(fmt.Sprintf(format, url.PathEscape(name)))
	if res.status == http.StatusNotFound && res.header.Get("Retry-After") == "" {
		return res.aged(n.absent(res.span, name)), res, nil
	} else if err != nil {
		return answer{}, res, err
	}
	a, err := n.answerIn(res.span, name, res.body)
	return res.aged(a), res, err
}

func readOne(format string) func(*node, string) (answer, error) {
	return func(n *node, name string) (answer, error) {
		a, _, err := n.one(format, name)
		return a, err
	}
}

// documents reports whether the stamp is only in a record's document.
func (n *node) documents() bool { return n.run.driver.kind == value || n.run.driver.kind == tools }

// lookup returns the path of a lookup, with a verb for the name.
func (n *node) lookup() string {
	if n.run.driver.kind == keys {
		return "/v1/kv/" + n.prefix() + "%s"
	}
	return "/v1/services/%s?kind=" + string(n.run.driver.kind) + map[bool]string{true: "&view=document"}[n.documents()]
}

func readLookup(n *node, name string) (answer, error) {
	if n.documents() {
		a, _, err := n.one(n.lookup(), name)
		return a, err
	}
	a, res, err := n.one(n.lookup(), name)
	if err != nil || a.got.version == 0 {
		return a, err
	}
	var f freshness
	err = json.Unmarshal(res.body, &f)
	a.rounding = 0
	return f.of(a), err
}

func readConsul(n *node, name string) (answer, error) {
	a, _, err := n.health("", name)
	return a, err
}

func (n *node) health(query, name string) (answer, *response, error) {
	a, res, err := n.one("/v1/health/service/%s"+query, name)
	if res.status == http.StatusOK && string(bytes.TrimSpace(res.body)) == "[]" {
		return res.aged(n.absent(res.span, name)), res, nil
	} else if err == nil {
		a = res.contacted(a)
	}
	return a, res, err
}

func readMCP(n *node, name string) (answer, error) {
	a, res, err := n.one("/v0.1/servers/%s/versions/latest", name)
	if err == nil && a.got.version != 0 {
		a.claim = claimOf(bytes.Contains(res.body, []byte(`"stale":true`)))
	}
	return a, err
}

func readBatch(n *node, names []string) (answers []answer, failure error) {
	body := object{"services": client.Names(names...), "kind": n.run.driver.kind}
	if n.documents() {
		body["view"] = "document"
	}
	var batch struct{ Results []json.RawMessage }
	res, err := n.ask(http.MethodPost, "/v1/lookup", n.token, body)
	if err = res.decode(err, &batch); err != nil {
		return nil, err
	}
	for i, raw := range batch.Results {
		var result struct {
			Status int
			freshness
			Service *freshness
		}
		result.Service = &result.freshness
		a, err := n.answerIn(res.span, names[i], raw)
		switch err = errors.Join(err, json.Unmarshal(raw, &result)); {
		case result.Status == http.StatusNotFound:
			answers = append(answers, n.absent(res.span, names[i]))
		case err != nil:
			failure = err
		default:
			answers = append(answers, result.of(a))
		}
	}
	return answers, failure
}

func readList(n *node, _ []string) ([]answer, error) {
	var page client.ListPage
	res, err := n.get("/v1/services?limit=1000&kind=" + string(n.run.driver.kind))
	if err = res.decode(err, &page); err != nil {
		return nil, err
	}
	if !page.Complete {
		return nil, fmt.Errorf("the list is not complete: %.200s", res.body)
	}
	a := n.absent(res.span, listName)
	for _, row := range page.Services {
		a.got.version = max(a.got.version, markerIn(row.Name))
	}
	if !n.hasMarkers() {
		a = n.absent(res.span, fixedList)
	}
	return []answer{freshness{page.AgeMS, page.Stale}.of(a)}, nil
}

// markerIn returns the version of the list that a name stands for, or 0.
func markerIn(name string) int {
	version, _ := strconv.Atoi(strings.TrimPrefix(name, "m")) // other names give 0
	return version
}

// readAll reads a document that has all names, and one age for them.
func readAll(path string) func(*node, []string) ([]answer, error) {
	return func(n *node, _ []string) (answers []answer, err error) {
		res, err := n.get(path)
		if err != nil {
			return nil, err
		}
		for _, s := range stampsIn(res.body) {
			a := res.aged(n.absent(res.span, s.key.name))
			a.got = s
			answers = append(answers, a)
		}
		return answers, nil
	}
}

func readTools(n *node, _ []string) (answers []answer, failure error) {
	var page client.ToolsPage
	res, err := n.get("/v1/tools")
	if err = res.decode(err, &page); err != nil {
		return nil, err
	}
	for _, s := range page.Servers {
		if a, err := n.answerIn(res.span, s.Name, []byte(text(s))); err != nil {
			failure = err
		} else {
			answers = append(answers, freshness{s.AgeMS, s.State != "fresh"}.of(a))
		}
	}
	return answers, failure
}

func readDNS(n *node, name string) (answer, error) {
	return n.resolve(strings.ReplaceAll(name, "/", ".")+".service.consul.", name)
}

// resolve asks a question whose answer has the address of a name.
func (n *node) resolve(question, name string) (answer, error) {
	asked := now()
	reply, _, err := (&dns.Client{Timeout: 5 * time.Second}).ExchangeContext(n.run.ctx, new(dns.Msg).SetQuestion(question, dns.TypeA).SetEdns0(1232, false), n.dns)
	if err != nil {
		return answer{}, err
	}
	if reply.Rcode == dns.RcodeNameError {
		return n.absent(span{asked, now()}, name), nil
	}
	a, err := n.answerIn(span{asked, now()}, name, []byte(reply.String()))
	if err == nil {
		a.claim = claimOf(len(reply.IsEdns0().Option) > 0) // the only extended error of an answer says that it is stale
	}
	return a, err
}

func readNear(n *node, name string) (answer, error) {
	asked := now()
	content, f, err := n.near(n.run.ctx, name)
	a := n.absent(span{asked, now()}, name)
	if err == nil {
		a, err = n.answerIn(a.span, name, content)
		a.age, a.claim = f.Age, claimOf(f.Stale)
	} else if errors.Is(err, client.ErrNotFound) {
		err = nil
	}
	a.relayed = true
	return a, err
}
