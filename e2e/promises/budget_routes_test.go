//go:build linux

package promises_test

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// A route is a request of the case budget. The words in braces differ each time.
type route struct {
	target string
	body   string // of a POST
	field  string // on which its filter works: the zone, or else the machine; "": it takes none
	times  int
	narrow bool // its token reads a dozen services, because a filter over all takes seconds
}

const (
	forEach = crowdServices // so that the node builds the route's form of each service
	often   = 30
	seldom  = 10
)

// routes needs a row for each operation of the data port that reads from registries.
var routes = []route{
	{target: "/v1/services/{service}", field: "zone", times: often},
	{target: "/v1/health/service/{service}", field: "Service.Meta.zone", times: forEach},
	{target: "/v1/catalog/service/{service}", field: "ServiceMeta.zone", times: often},
	{target: "/v1/health/checks/{service}", field: "Node", times: often},
	{target: "/v1/registries/r/services/{service}?view=addresses&tag={tag}", field: "zone", times: often},
	{target: "/v1/health/service/{service}?passing&tag={tag}", field: "Service.Meta.zone", times: often},
	{target: "/v1/lookup", body: `{"services": [{"name": "{service}"}], "filter": {filter}}`, field: "zone", times: often},
	{target: "/v1/watch?service={service}", field: "zone", times: often},
	{target: "/v1/watch", body: `{"services": [{"name": "{service}"}], "filter": {filter}}`, field: "zone", times: often},
	{target: "/v1/services?prefix=s{i}", times: often},
	{target: "/v1/registries/r/services?limit=1{i}", times: often},
	{target: "/v1/tools?limit=1{i}", times: often},
	{target: "/v1/tools/search?q=find+tool+{i}", times: often},
	{target: "/v1/tools/search", body: `{"q": "find tool {i}"}`, times: often},
	{target: "/v1/skills/search?q=find+skill+{i}", times: often},
	{target: "/v1/skills/search", body: `{"q": "find skill {i}"}`, times: often},
	{target: "/v1/catalog/services", field: "ServiceMeta.zone", times: seldom, narrow: true},
	{target: "/v1/catalog/nodes", field: "Node", times: seldom, narrow: true},
	{target: "/v1/catalog/node/{machine}", field: "Meta.zone", times: seldom, narrow: true},
	{target: "/v1/health/state/any", field: "Node", times: seldom, narrow: true},
	{target: "/sd/prometheus?tag={tag}", times: seldom, narrow: true},
	{target: "/sd/prometheus?prefix=s1{i}&health=passing", times: often},
	{target: "/v0.1/servers?limit=100&search=/s{i}", times: often},
	{target: "/v0.1/servers/{server}/versions", times: often},
	{target: "/v0.1/servers/{server}/versions/latest", times: often},
	{target: "/mcp", body: `{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "lookup_service", "arguments": {"name": "{service}"}}}`, times: often},
	{target: "/mcp/{server}/server-card", times: often},
	{target: "/a2a/{agent}/.well-known/agent-card.json", times: often},
	{target: "/a2a/{agent}/.well-known/agent.json", times: often},
	{target: "/.well-known/ai-catalog.json?kind=mcp&part=0&of=1{i}", times: often},
	{target: "/.well-known/ard.json?kind=agent&part=0&of=1{i}", times: often},
	{target: "/v1/explanations/{service}", times: often},
}

func (ro route) method() string {
	if ro.body != "" {
		return http.MethodPost
	}
	return http.MethodGet
}

func (ro route) String() string { return ro.method() + " " + ro.target }

// request returns the route's request number i about a service. FIELD in the filter
// stands for the route's field.
func (ro route) request(ctx context.Context, address string, i int, service, filter string) (*http.Request, error) {
	filter = strings.ReplaceAll(filter, "FIELD", ro.field)
	fill := strings.NewReplacer("{i}", fmt.Sprint(i), "{service}", service, "{tag}", crowdTag(i), "{machine}", crowdMachine(i),
		"{server}", url.PathEscape(crowdServer(i)), "{agent}", crowdName(i%often), "{filter}", text(cmp.Or(filter, "zone != none"))).Replace
	req, err := http.NewRequestWithContext(ctx, ro.method(), "http://"+address+fill(ro.target), strings.NewReader(fill(ro.body)))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Authorization", "Bearer "+map[bool]string{false: readerToken, true: tenantToken}[ro.narrow])
	if i%often != 1 { // to compress all answers would take most of the time
		req.Header.Set("Accept-Encoding", "identity")
	}
	if filter != "" && ro.field != "" && ro.body == "" {
		req.URL.RawQuery = strings.TrimPrefix(req.URL.RawQuery+"&filter="+url.QueryEscape(filter), "&")
	}
	return req, nil
}

// use sends a request, and returns the status and the start of the body. A watch is
// read until it has told the present state. A batch and a watch have the status of
// a service in their body.
func (n *node) use(ctx context.Context, ro route, i int, service, filter string) (status int, start string, err error) {
	const kept = 1000
	req, err := ro.request(ctx, n.data, i, service, filter)
	if err != nil {
		return 0, "", err
	}
	res, err := n.run.client.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer res.Body.Close()
	if res.Header.Get("Content-Type") == "text/event-stream" {
		for lines, line := bufio.NewReader(res.Body), ""; err == nil && line != "event: synced\n"; {
			line, err = lines.ReadString('\n')
			start += line[:min(len(line), kept)]
		}
	} else {
		head, failed := io.ReadAll(io.LimitReader(res.Body, kept))
		if start, err = string(head), failed; err == nil {
			_, err = io.Copy(io.Discard, res.Body)
		}
	}
	status = res.StatusCode
	if _, rest, ok := strings.Cut(start, `"status":`); ok && status == http.StatusOK {
		_, _ = fmt.Sscanf(rest, "%d", &status) // elsewhere, a status is a text
	}
	return status, start, err
}
