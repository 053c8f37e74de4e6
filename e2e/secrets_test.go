package e2e_test

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// planted are the secrets of the node in this test. No two have a part in
// common, so that each match tells which secret it is.
var planted = map[string]string{
	"consul token": "consul-5a1f09c2", "token file": "renewed-77be4d10", "user of a URL": "tok3n-user-e19c", "password of a URL": "passw0rd-b27d",
	"key in a path": "query-key-c0ffee11", "header": "header-9e8d7c6b", "adapter's secret": "adapter-31415926", "token by --set": "flag-27182818",
	"token by variable": "variable-16180339", "gossip key": "gossip-key-of-the-cluster-14142135", "next gossip key": "another-key-of-the-cluster-17320508",
	"mcp token": "mcp-token-24494897", "key of a card": "card-key-26457513a", "nacos password": "nacos-28284271", "header for a tool server": "tool-31622776",
	"kafka password": "kafka-33166247", "kafka token": "oauth-34641016", "nats password": "jetstream-36055512",
	"bearer token": "bearer-22360679", "password of the receiver of traces": "traces-26457513",
}

// notSent are the secrets that must not be sent to any registry.
var notSent = []string{"gossip key", "next gossip key", "bearer token", "password of the receiver of traces", "kafka password", "kafka token", "nats password"}

// A talkative registry repeats in its redirects and error messages what it was
// asked, with all secrets. It only has the service "web".
type talkative struct {
	mu  sync.Mutex // protects got
	got strings.Builder
}

func (r *talkative) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	user, password, _ := req.BasicAuth()
	body, _ := io.ReadAll(req.Body)
	said := fmt.Sprintf("%s as %s with %s, %v and %s", req.URL, user, password, req.Header, body)
	r.mu.Lock()
	r.got.WriteString(said + "\n")
	r.mu.Unlock()
	switch name := req.URL.Path[strings.LastIndexByte(req.URL.Path, '/')+1:]; name {
	case "web":
		fmt.Fprint(w, `{"name": "web", "instances": [{"address": "10.0.0.1", "port": 80}]}`)
	case "names":
		fmt.Fprint(w, `["web", "moved", "broken"]`)
	case "moved":
		http.Redirect(w, req, "http://127.0.0.1:1"+req.URL.RequestURI(), http.StatusFound)
	case "none":
		http.NotFound(w, req)
	default:
		http.Error(w, said, http.StatusForbidden)
	}
}

var (
	routeRow   = regexp.MustCompile(`\{"(GET|POST)", "(/[^"]*)"`)
	commandRow = regexp.MustCompile(`(?m)^  (\w+)  +\S`)
)

func TestNoSecretLeavesANode(t *testing.T) {
	t.Parallel()
	registry := &talkative{}
	server := httptest.NewServer(registry)
	t.Cleanup(server.Close)
	as := func(user string) string { return strings.Replace(server.URL, "://", "://"+user+"@", 1) }
	module, err := filepath.Abs("../wasm-examples/json-over-http/rust/json-over-http.wasm")
	if err != nil {
		t.Fatal(err)
	}
	s, ports := planted, testkit.Ports(t, 2)
	config := configure(t, fmt.Sprintf(`node: {name: edge-1}
http: {listen: "127.0.0.1:0", drain: 0s}
admin:
  listen: "127.0.0.1:0"
  tokens: [{name: root, sha256: "%x", scopes: [admin]}]
gossip: {peer_listen: "127.0.0.1:%s", listen: "127.0.0.1:%s", secret_file: gossip.key}
tracing: {endpoint: "http://me:%s@127.0.0.1:1/?key=%[4]s", sample: 100%%}
log: {level: debug}
audit: {path: data/audit.jsonl}
registries:
  - {name: consul, type: consul, address: "%s", token: %s}
  - {name: renewed, type: consul, address: "%[14]s", token_file: consul.token}
  - name: apps
    type: httpjson
    address: "%[7]s"
    path: /{name}?api_key=%[8]s
    list: /names?api_key=%[8]s
    headers:
      X-Api-Key: %s
  - {name: flag, type: httpjson, address: "%s", path: "/{name}"}
  - {name: variable, type: httpjson, address: "%[10]s", path: "/{name}"}
  - {name: dead, type: httpjson, address: "http://%[11]s@127.0.0.1:1", path: "/{name}?api_key=%[8]s"}
  - name: adapter
    type: wasm
    plugin: %[12]q
    manifest: %[13]q
    secrets: {key: {file: adapter.key}}
    allow: ["%[10]s"]
    config: {url: "%[10]s", lookup: "{url}/{name}", headers: {Authorization: "Bearer ${secret.key}"}}
  - {name: servers, type: mcp, retries: 0, address: "%[10]s", token: %[15]s}
  - {name: cards, type: a2a, retries: 0, agents: ["%[10]s/card.json?key=%[16]s"]}
  - {name: naming, type: nacos, retries: 0, transport: http, address: "%[10]s", username: reader, password: %[17]s}
  - {name: tools, type: tools, retries: 0, servers: [{name: web, url: "%[10]s/mcp", headers: {X-Tool: %[18]s}}]}
  - {name: mirror, type: http, address: "%[10]s", listen: "127.0.0.1:0", credentials: separate, headers: {X-Api-Key: %[9]s}}
feeds:
  - {name: users, type: kafka, address: "127.0.0.1:1", topic: users, sasl: plain, username: reader, password: %[19]s}
  - {name: orders, type: kafka, address: "127.0.0.1:1", topic: orders, sasl: oauthbearer, token: %[20]s}
  - {name: trips, type: nats, address: "nats://127.0.0.1:1", stream: TRIPS, subject: "trips.>", username: reader, password: %[21]s}
`, sha256.Sum256([]byte(s["bearer token"])), ports[0], ports[1], s["password of the receiver of traces"],
		server.URL, s["consul token"], as(s["user of a URL"]), s["key in a path"], s["header"], server.URL, "u:"+s["password of a URL"],
		module, filepath.Join(filepath.Dir(module), "../json-over-http.yaml"), as("u:"+s["password of a URL"]),
		s["mcp token"], s["key of a card"], s["nacos password"], s["header for a tool server"],
		s["kafka password"], s["kafka token"], s["nats password"]))
	dir := filepath.Dir(config)
	for file, secret := range map[string]string{"gossip.key": "gossip key", "next.key": "next gossip key", "consul.token": "token file",
		"adapter.key": "adapter's secret", "bearer": "bearer token"} {
		testkit.WriteFile(t, filepath.Join(dir, file), s[secret]+"\n")
	}
	withVariable := site{inside: []string{"env", "EDGECACHE_REGISTRIES_VARIABLE_TOKEN=" + s["token by variable"]}}.wrap(t, program)
	n := startAt(t, withVariable, config, "--set", "registries.flag.token="+s["token by --set"])

	out := &testkit.Buffer{}
	everyRoute(t, n, out)
	everyCommand(t, n, out)
	mistakes(t, n, out)
	n.stop()
	fmt.Fprintf(out, "log:\n%s", n.Output())
	audited, err := os.ReadFile(auditOf(n))
	if err != nil || bytes.Count(audited, []byte("\n")) < 20 {
		t.Errorf("the audit log has\n%s%v", audited, err)
	}
	fmt.Fprintf(out, "audit log:\n%s", audited)

	text := out.String()
	for what, secret := range s {
		for _, form := range []string{secret, secret[:12], base64.StdEncoding.EncodeToString([]byte(secret))[:12], base64.StdEncoding.EncodeToString([]byte("u:" + secret))[4:16]} {
			if at := strings.Index(text, form); at >= 0 {
				t.Errorf("the %s is told: …%s…", what, text[max(0, at-400):min(len(text), at+80)])
				break
			}
		}
		if sent := strings.Contains(registry.got.String(), secret); sent == strings.Contains(strings.Join(notSent, ","), what) {
			t.Errorf("the %s was sent to a registry: %v", what, sent)
		}
	}
	privateFiles(t, filepath.Join(dir, "data"))
}

// everyRoute sends requests to all routes in http/routes.go, and writes the
// answers to out. It asks for services that the registries answer, refuse,
// redirect and do not know.
func everyRoute(t *testing.T, n *node, out io.Writer) {
	t.Helper()
	list, err := os.ReadFile("../http/routes.go")
	if err != nil {
		t.Fatal(err)
	}
	rows := routeRow.FindAllStringSubmatch(string(list), -1)
	if len(rows) < 25 {
		t.Fatalf("%d routes found", len(rows))
	}
	registries := []string{"consul", "renewed", "apps", "flag", "variable", "dead", "adapter", "servers", "cards", "naming", "tools", "mirror"}
	for _, row := range rows {
		method, paths := row[1], []string{row[2]}
		for part, values := range map[string][]string{
			"{registry}": registries, "{name}": {"web", "moved", "broken", "none", "adapter"}, "{id}": {"1/2/3"},
			"{profile}": {"heap?debug=1", "heap", "goroutine?debug=2", "allocs?debug=1", "profile?seconds=1", "trace?seconds=1"},
		} {
			var filled []string
			for _, path := range paths {
				for _, value := range values {
					if filled = append(filled, strings.Replace(path, part, value, 1)); !strings.Contains(path, part) {
						break
					}
				}
			}
			paths = filled
		}
		for _, path := range paths {
			switch {
			case strings.HasPrefix(path, "/v1/members/"): // the node would leave the cluster
				continue
			case path == "/v1/watch":
				path += "?service=web&service=broken"
			case method == "GET" && strings.HasSuffix(path, "/web"):
				n.tells(t, out, method, path+"?view=document", "")
			}
			body := map[string]string{
				"/v1/lookup": `{"services": [{"name": "web"}, {"name": "broken"}, {"name": "moved", "registry": "apps"}]}`, "/v1/invalidate": `{"all": true}`,
				"/v1/refresh": `{"all": true, "wait": "10s"}`, "/v1/keyring/install": `{"key": "` + planted["next gossip key"] + `"}`,
				"/v1/keyring/use": `{"key": "not-installed-not-installed"}`, "/v1/keyring/remove": `{"key": "` + planted["gossip key"] + `"}`,
			}[path]
			n.tells(t, out, method, path, body)
		}
	}
}

// tells sends a request to the admin port, and writes the answer to out.
func (n *node) tells(t *testing.T, out io.Writer, method, path, body string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, n.admin+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+planted["bearer token"])
	if method == http.MethodPost {
		req.Header.Set("Content-Type", "application/json")
	}
	res, err := browser.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode == http.StatusUnauthorized || res.StatusCode == http.StatusUnsupportedMediaType {
		t.Errorf("%s %s: %s", method, path, res.Status)
	}
	fmt.Fprintf(out, "\n%s %s: %s %v\n", method, path, res.Status, res.Header)
	data := bufio.NewReader(res.Body)
	if res.Header.Get("Content-Type") == "text/event-stream" {
		for line := ""; err == nil && !strings.HasPrefix(line, "event: synced"); {
			line, err = data.ReadString('\n')
			fmt.Fprint(out, line)
		}
	} else {
		var content io.Reader = data
		if magic, _ := data.Peek(2); bytes.Equal(magic, []byte{0x1f, 0x8b}) { // profiles are compressed
			if content, err = gzip.NewReader(data); err != nil {
				t.Fatal(err)
			}
		}
		_, err = io.Copy(out, content)
	}
	if err != nil {
		t.Errorf("%s %s: %v", method, path, err)
	}
}

// everyCommand runs every command that the program lists in its help, and
// writes the output to out.
func everyCommand(t *testing.T, n *node, out io.Writer) {
	t.Helper()
	next := filepath.Join(filepath.Dir(n.config), "next.key")
	runs := map[string][][]string{
		"check":  {{"--config", n.config, "--set", "registries.flag.token=" + planted["token by --set"]}},
		"doctor": {{"--config", n.config, "--set", "registries.flag.token=" + planted["token by --set"]}},
		"forget": {{"nobody"}}, "get": {{"web"}, {"broken"}, {"moved", "--registry", "apps"}, {"web", "-o", "json"}, {"web", "--registry", "dead"}},
		"invalidate": {{"web"}}, "refresh": {{"--all"}}, "list": {{}}, "busiest": {{}}, "members": {{}}, "members leaves": {{}}, "status": {{}, {"-o", "json"}}, "top": {{"--once", "--interval", "100ms"}},
		"keyring": {{"list"}, {"install", next}, {"use", next}}, "watch": {{"web", "--registry", "nobody"}},
		"set": {{"web", "value"}}, "delete": {{"web"}}, "skills": {{"book", "a", "trip"}},
		"history": {{"--registry", "apps"}}, "freeze": {{"--registry", "apps"}, {"--registry", "dead", "--dry-run"}}, "unfreeze": {{"--registry", "apps"}},
		"tools": {{}, {"web"}, {"--rank", "web"}}, "version": {{}}, "help": {{}}, "completion": {{"bash"}}, "plugin": {{"inspect", "../wasm-examples/json-over-http/rust/json-over-http.wasm"}},
		"serve":  {{"--config", n.config}}, // fails, because the node uses these ports and this directory
		"reload": {{}}, "token": {{"new", "ci", "--config", n.config}},
		"init":  {{"127.0.0.2", "--dir", t.TempDir(), "--shared", n.config}},
		"audit": {{auditOf(n)}, {auditOf(n), "-o", "json"}},
		"load":  {{"--for", "1s", "--rate", "20", "--names", "2"}},
		"demo":  nil, // runs a node of its own, which has none of these secrets
	}
	_, help, _ := commandOf(t, n.Program, "--help")
	_, help, _ = strings.Cut(help, "Set up:") // the first group of commands
	help, _, _ = strings.Cut(help, "Flags:")
	listed := commandRow.FindAllStringSubmatch(help, -1)
	if len(listed) < 15 {
		t.Fatalf("%d commands found in %s", len(listed), help)
	}
	client := []string{"--address", n.admin, "--token-file", filepath.Join(filepath.Dir(n.config), "bearer")}
	for _, row := range listed {
		name := row[1]
		all, known := runs[name]
		if !known {
			t.Errorf("the command %s is new: say here how it is run", name)
		}
		for _, args := range all {
			args = append([]string{name}, args...)
			if _, usage, _ := commandOf(t, n.Program, name, "--help"); strings.Contains(usage, "--address") || name == "keyring" {
				args = append(args, client...)
			}
			code, stdout, stderr := commandOf(t, n.Program, args...)
			if code == 2 {
				t.Errorf("%v: %s", args, stderr)
			}
			fmt.Fprintf(out, "\n%s: %d\n%s%s", name, code, stdout, stderr)
		}
	}
}

// mistakes puts one typing mistake at a time into the configuration. It writes
// to out what the node and the command check say about each.
func mistakes(t *testing.T, n *node, out io.Writer) {
	t.Helper()
	text, err := os.ReadFile(n.config)
	if err != nil {
		t.Fatal(err)
	}
	good := string(text)
	for _, change := range [][2]string{
		{"password: kafka", "pasword: kafka"}, {"sasl: ", "sasl : x"}, {"token: ", "tokne: "}, {"token: ", "token "}, {"token: ", "token: *"}, {"token: ", "token: !"}, {"token: ", `token: "`}, {"token: ", "timeout: "}, {"token: ", "token_file: "},
		{"headers:\n", "header:\n"}, {"headers:\n      X-Api-Key: ", "headers: "}, {"X-Api-Key: ", "X-Api-Key "}, {"path: /", "path: "}, {"path: /", "\tpath: /"},
		{"address: \"http://", "address: \"htp://"}, {"address: \"http://", "address: \"http//"}, {"address: \"http://", "adress: \"http://"},
		{"endpoint: \"http://", "endpoint: \"htp://"}, {"endpoint: \"http", "sample: \"http"}, {"type: httpjson\n", "type: htpjson\n"}, {"secrets: {key", "secrets: {key: x, key"},
		{"secret_file: gossip.key", "secret_file: " + planted["gossip key"]},
	} {
		bad := strings.Replace(good, change[0], change[1], 1)
		if bad == good {
			t.Fatalf("nothing to change: %q", change[0])
		}
		testkit.WriteFile(t, n.config, bad)
		n.tells(t, out, http.MethodPost, "/v1/config/reload", "")
		code, _, stderr := commandOf(t, n.Program, "check", "--config", n.config)
		if code == 0 {
			t.Errorf("%q for %q is no mistake", change[1], change[0])
		}
		fmt.Fprintf(out, "\ncheck with another %q: %s", change[0], stderr)
	}
	testkit.WriteFile(t, n.config, good)
}

// privateFiles checks that other users of the machine have no access to
// anything below a directory.
func privateFiles(t *testing.T, dir string) {
	t.Helper()
	files := 0
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has mode %s", path, info.Mode())
		}
		files++
		return err
	})
	if err != nil || files < 10 {
		t.Errorf("%d files below %s, %v", files, dir, err)
	}
}
