package http_test

import (
	"bufio"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	nethttp "net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// limited is a token that may do everything with the names that begin with open-,
// except in the registry closed.
func limited() http.Token {
	token := hashed("limited", "limited-secret", nil, "admin")
	for _, kind := range registry.Kinds() {
		token.Read = append(token.Read, string(kind)+"/open-*")
	}
	return token
}

// askWhole sends a request, and returns the answer as one text: of a stream, what comes
// until all names were sent.
func askWhole(t *testing.T, method, url, secret, body string) (status int, answer string) {
	t.Helper()
	req, err := nethttp.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+secret)
	req.Header.Set("Content-Type", "application/json")
	client := nethttp.Client{Transport: &nethttp.Transport{DisableKeepAlives: true}, CheckRedirect: func(*nethttp.Request, []*nethttp.Request) error {
		return nethttp.ErrUseLastResponse
	}}
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var text strings.Builder
	resp.Header.Del("Date")
	if err := resp.Header.Write(&text); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		text.WriteString(lines.Text() + "\n")
		if lines.Text() == "event: synced" {
			break
		}
	}
	return resp.StatusCode, text.String()
}

var encoded = regexp.MustCompile(`[A-Za-z0-9_-]{8,}`)

// shows reports whether a text contains a word, also in a cursor.
func shows(text, word string) bool {
	if strings.Contains(text, word) {
		return true
	}
	return slices.ContainsFunc(encoded.FindAllString(text, -1), func(part string) bool {
		raw, err := base64.RawURLEncoding.DecodeString(part)
		return err == nil && strings.Contains(string(raw), word)
	})
}

// probes returns requests for a route. NAME stands for a name that the caller may
// not read, and CLOSED for such a registry.
func probes(r http.Route) (targets, bodies []string) {
	target := regexp.MustCompile(`\{\w+\}`).ReplaceAllStringFunc(r.Pattern, func(parameter string) string {
		switch parameter {
		case "{registry}":
			return "service"
		case "{state}":
			return "any"
		case "{node}":
			return "node-of-NAME"
		}
		return "NAME"
	})
	targets = []string{target}
	switch {
	case strings.Contains(r.Pattern, "{registry}"):
		targets = append(targets, strings.Replace(target, "/service", "/CLOSED", 1))
	case strings.Contains(r.Pattern, "{rest}"):
		targets = append(targets, target+"/versions", target+"/versions/latest")
	}
	if r.Pattern == "/mcp" {
		for _, call := range []string{`"find_tool","arguments":{"query":"dig"}`, `"find_agent","arguments":{"query":"dig"}`, `"describe_server","arguments":{"name":"NAME"}`,
			`"lookup_service","arguments":{"name":"NAME"}`, `"lookup_service","arguments":{"name":"NAME","registry":"CLOSED"}`} {
			bodies = append(bodies, `{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":`+call+`}}`)
		}
		return targets, bodies
	}
	if r.Method == "POST" {
		return targets, []string{
			"{}", `{"all":true}`, `{"registry":"service"}`, `{"services":[{"name":"NAME"}]}`, `{"services":[{"name":"NAME","registry":"service"},{"name":"open-1"}]}`,
			`{"services":[{"name":"NAME","registry":"CLOSED"}]}`, `{"services":[{"name":"NAME"}],"view":"document"}`, `{"q":"NAME"}`,
		}
	}
	for _, query := range []string{
		"prefix=", "prefix=v", "limit=1", "limit=1&prefix=v", "kind=mcp", "search=dig", "search=NAME", "server=NAME", "registry=CLOSED", "registry=service", "service=NAME",
		"prefix=&view=names", "kind=service&limit=2", "view=document", "state=stale", "search=a", "filter=Node+!=+nobody", "kind=agent&part=0&of=1",
		"q=NAME", "q=dig+1", "prefix=&view=names&authors=true",
	} {
		targets = append(targets, target+"?"+query)
	}
	return targets, []string{""}
}

var moving = regexp.MustCompile(`(?m)("(age_ms|ttl_ms|elapsed_ms|index|at|id|started)":"?[^,}]+|; ttl=\d+|^id: .*|^(Age|X-Consul-\w+|Edgecache-Index|Etag|Content-Length): .*)`)

// TestALimitedTokenReadsNothingElse sends requests to every route of both ports and
// all faces. A new route is among them by itself.
func TestALimitedTokenReadsNothingElse(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	n := openShelves(t, []http.Token{limited(), hashed("root", "root-secret", nil, "admin")}, "vault-1", "open-1", "open-2", "vault-2")
	data, admin := n.Routes()
	seen := map[string]bool{} // routes that show a hidden name to others
	for base, routes := range map[string][]http.Route{n.data: data, n.base: admin} {
		for _, r := range routes {
			if r.Method == "OPTIONS" || strings.HasPrefix(r.Pattern, "/debug/") || strings.HasPrefix(r.Pattern, "/ui") {
				continue
			}
			method := r.Method
			if method == "" {
				method = "GET"
			}
			targets, bodies := probes(r)
			for _, target := range targets {
				for _, body := range bodies {
					asked := target + body
					send := func(secret, name, closed string) (int, string) {
						fill := strings.NewReplacer("NAME", name, "CLOSED", closed)
						status, answer := askWhole(t, method, base+fill.Replace(target), secret, fill.Replace(body))
						return status, answer
					}
					if method == "GET" || !slices.Contains([]string{"{}"}, body) {
						if status, answer := send("root-secret", "vault-1", "closed"); status == 200 && shows(answer, "vault") {
							seen[r.Pattern] = true
						}
					}
					status, answer := send("limited-secret", "vault-1", "closed")
					if !strings.Contains(asked, "NAME") && shows(answer, "vault") || !strings.Contains(asked, "CLOSED") && shows(answer, `"closed"`) {
						t.Errorf("%s %s %s shows what the token may not read: %d %s", method, target, body, status, answer)
					}
					// What it may not read is as what does not exist.
					if !strings.Contains(asked, "NAME") && !strings.Contains(asked, "CLOSED") {
						continue
					}
					absent, nothing := send("limited-secret", "vaunt-1", "closet")
					same := moving.ReplaceAllString(strings.NewReplacer("vaunt", "vault", "closet", "closed").Replace(nothing), "")
					if was := moving.ReplaceAllString(answer, ""); status != absent || was != same {
						t.Errorf("%s %s %s: what exists gets\n%d %s\nand what does not\n%d %s", method, target, body, status, was, absent, same)
					}
				}
			}
		}
	}
	for _, pattern := range []string{
		"/v1/services", "/v1/services/{name}", "/v1/tools", "/v1/tools/search", "/v1/skills/search", "/v1/lookup", "/v1/watch", "/v1/entries", "/v1/entries/search", "/v1/report", "/v1/status", "/v1/values/{name}",
		"/v1/catalog/services", "/v1/health/service/{service}", "/sd/prometheus", "/mcp", "/v0.1/servers", "/.well-known/ai-catalog.json", "/a2a/{name}/.well-known/agent-card.json",
	} {
		if !seen[pattern] {
			t.Errorf("%s shows no name to a token without rules, so this test says nothing about it", pattern)
		}
	}
}

// TestNoErrorNamesWhatATokenMayNotRead makes mistakes on every route of both ports and all
// faces, while registries fail with errors that quote hidden names.
func TestNoErrorNamesWhatATokenMayNotRead(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	failing := registry.SourceFunc(func(_ context.Context, name string, _ *registry.Record) (*registry.Record, error) {
		if name != "open-down" {
			return nil, registry.ErrNotFound
		}
		return nil, &registry.UpstreamError{Err: errors.New("vault-1 cannot be read"), NameOnly: true}
	})
	others := []cache.Registry{{Name: "closed-mirror", Type: "http", Kind: registry.KindResponse, Source: &secretOrigin{}}}
	for _, kind := range registry.Kinds() {
		others = append(others, cache.Registry{Name: "failing-" + string(kind), Type: "memory", Kind: kind, Source: failing})
	}
	rules, both := limited(), hashed("both", "both-secret", []string{"service"}, "admin")
	rules.Read = append(rules.Read, "failing-*/open-*")
	both.Read = rules.Read
	tokens := []http.Token{rules, both, hashed("changer", "changer-secret", []string{"failing-service"}, "invalidate", "write")}
	n := openShelvesBeside(t, tokens, []string{"vault-1", "open-1"}, others...)
	data, admin := n.Routes()
	for base, routes := range map[string][]http.Route{n.data: data, n.base: admin} {
		for _, r := range routes {
			isFile := strings.HasPrefix(r.Pattern, "/ui") || r.Pattern == "/v1/openapi.yaml"
			if r.Method == "OPTIONS" || strings.HasPrefix(r.Pattern, "/debug/") || isFile {
				continue
			}
			targets, bodies := probes(r)
			targets = slices.DeleteFunc(targets, func(target string) bool {
				_, query, _ := strings.Cut(target, "?")
				return query != "" && !strings.Contains(query, "NAME") && !strings.Contains(query, "CLOSED")
			})
			if r.Method == "POST" && r.Pattern != "/mcp" {
				bodies = append(bodies, `{"registry":"CLOSED"}`, `{"urls":["/NAME"]}`, `{"prefixes":["/NAME"]}`)
			}
			asking := tokens
			if r.Method == "GET" && r.Pattern != "/v1/report" { // the registries of a token do not count here
				asking = tokens[:1]
			}
			for _, fill := range []*strings.Replacer{strings.NewReplacer("NAME", "vaunt-1", "CLOSED", "closet"), strings.NewReplacer("NAME", "open-down", "CLOSED", "other")} {
				for _, token := range asking {
					for _, target := range targets {
						for _, body := range bodies {
							status, answer := askWhole(t, cmp.Or(r.Method, "GET"), base+fill.Replace(target), token.Name+"-secret", fill.Replace(body))
							ownError := token.Name == "changer" && status == 200 // it may read the report of its own registry
							if shows(answer, "closed") || shows(answer, "vault") && !ownError {
								t.Errorf("%s: %s %s %s: %d %s", token.Name, r.Method, fill.Replace(target), fill.Replace(body), status, answer)
							}
						}
					}
				}
			}
		}
	}
}

// The head of a stream for HTTP/1.0 is written before the handler returns.
func TestAStreamForALimitedTokenIsPrivateInBothVersionsOfHTTP(t *testing.T) {
	t.Parallel()
	e := newMemoryEngine()
	e.set("open-1", zones(1000)[:3]...)
	s := serve(t, e, func(o *http.Options, _ *http.Deps) { o.Tokens = []http.Token{limited()} })
	body := `{"services":[` + strings.Repeat(`{"name":"open-1"},`, 299) + `{"name":"open-1"}]}`
	for _, version := range []string{"HTTP/1.1", "HTTP/1.0"} {
		w := dial(t, s.Addr())
		w.send(t, "POST /v1/lookup "+version+"\r\nHost: x\r\nAuthorization: Bearer limited-secret\r\nContent-Type: application/json\r\n"+
			"Content-Length: "+strconv.Itoa(len(body))+"\r\n\r\n"+body)
		if r, err := w.head(); err != nil || r.header["content-length"] != "" || r.header["cache-control"] != "private, no-cache" {
			t.Errorf("%s: %d %v, %v; want a private answer of no stated length", version, r.status, r.header, err)
		}
		w.Close()
	}
}

func TestALimitedTokenInvalidatesNothingElse(t *testing.T) {
	t.Parallel()
	n := openShelves(t, []http.Token{limited(), hashed("root", "root-secret", nil, "admin")}, "vault-1", "open-1")
	for _, route := range []string{"/v1/invalidate", "/v1/refresh"} {
		for body, want := range map[string]int{
			`{"services":[{"name":"open-1"}]}`: 200, `{"all":true}`: 200,
			`{"services":[{"name":"vault-1"}]}`: 403, `{"prefixes":["vault"]}`: 403, `{"registry":"closed"}`: 403, `{"tags":["a"]}`: 403,
		} {
			if status, answer := askWhole(t, "POST", n.base+route, "limited-secret", body); status != want {
				t.Errorf("%s %s: %d %s, want %d", route, body, status, answer, want)
			}
		}
	}
}
