package clients_test

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

var updateWorkers = flag.Bool("update", false, "write the answers of workerd into "+workersFile)

const (
	workersFile = "testdata/workers.txt"
	gives       = " ⇒ "
	differs     = " ⇏ "
)

// A workerCase is a line of workersFile, which explains them.
type workerCase struct {
	line                   int // counted from 0
	code, want, difference string
}

// workerEntries are the two forms of a Worker. The classic one assigns a variable that it has not declared.
var workerEntries = map[string]string{
	"module":  "export default {fetch: answer};",
	"classic": `addEventListener("fetch", (event) => { bindings = {OTHER}; event.respondWith(answer(event.request, bindings, event)) });`,
}

// readWorkers returns the file's lines, its cases, and a script that answers /N with the Nth.
func readWorkers(t *testing.T) (lines []string, cases []workerCase, code string) {
	text, err := os.ReadFile(workersFile)
	ok(t, err)
	helpers, err := os.ReadFile("testdata/workers.js")
	ok(t, err)
	code = string(helpers) + "const all = ["
	lines = strings.Split(string(text), "\n")
	for n, line := range lines {
		if line == "" || line[0] == '#' {
			continue
		}
		c := workerCase{line: n}
		line, c.difference, _ = strings.Cut(line, differs)
		c.code, c.want, _ = strings.Cut(line, gives)
		cases, code = append(cases, c), code+"\nasync (request, env, ctx) => "+strings.TrimPrefix(c.code, "POST ")+","
	}
	return lines, cases, code + "];\n"
}

// workersOrigin returns the origin of all hosts. /noted waits for a request to /note with the same query.
func workersOrigin() http.HandlerFunc {
	var notes sync.Map
	note := func(r *http.Request) chan string {
		c, _ := notes.LoadOrStore(r.URL.RawQuery, make(chan string, 1))
		return c.(chan string)
	}
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		said := fmt.Sprintf("%s %s a=%s authorization=%s type=%s <%s>", r.Method, r.URL.RequestURI(), r.Header.Get("A"), r.Header.Get("Authorization"), r.Header.Get("Content-Type"), body)
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("Content-Type", "text/plain")
		w.Header().Set("X", "origin")
		switch status, _ := strconv.Atoi(r.URL.Query().Get("status")); r.URL.Path {
		case "/moved":
			w.Header().Set("Location", cmp.Or(r.URL.Query().Get("to"), r.URL.RequestURI()))
			w.WriteHeader(cmp.Or(status, http.StatusFound))
		case "/directives":
			fmt.Fprintf(w, "cache-control=%s pragma=%s", r.Header.Get("Cache-Control"), r.Header.Get("Pragma"))
		case "/note":
			note(r) <- said
		case "/noted":
			select {
			case said = <-note(r):
			case <-r.Context().Done():
			}
			fallthrough
		default:
			w.Header()["Set-Cookie"] = r.URL.Query()["cookie"]
			w.WriteHeader(cmp.Or(status, http.StatusOK))
			_, _ = io.WriteString(w, said)
		}
	}
}

// ask returns the answer to the nth case, and the message of what it has thrown.
func (c workerCase) ask(t *testing.T, address string, n int) (answer, message string) {
	method, sent := http.MethodGet, ""
	if strings.HasPrefix(c.code, "POST ") {
		method, sent = http.MethodPost, `{"b":2}`
	}
	r, err := http.NewRequestWithContext(t.Context(), method, fmt.Sprintf("http://%s/%d?q=1", address, n), strings.NewReader(sent))
	ok(t, err)
	r.Host, r.Close, r.Header = "shop.example", true, http.Header{"A": {"1"}, "Cookie": {"c=3"}}
	resp, err := (&http.Transport{ResponseHeaderTimeout: testkit.Patience}).RoundTrip(r)
	ok(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	switch h := resp.Header; {
	case err != nil, resp.StatusCode == http.StatusInternalServerError, resp.StatusCode == http.StatusBadGateway:
		return "fails", string(body)
	case h.Get("Value") != "":
		return string(body), h.Get("Message")
	default:
		text := strings.ReplaceAll(string(body), "/"+strconv.Itoa(n)+"?", "/N?")
		return fmt.Sprintf("%d %q %q %q %q", resp.StatusCode, h.Get("Content-Type"), strings.Join(h["X"], ", ")+h.Get("Location"), h["Set-Cookie"], text), ""
	}
}

func TestAWorkerGivesTheAnswersOfWorkerd(t *testing.T) {
	_, cases, code := readWorkers(t)
	manual, err := os.ReadFile("../../docs/extend/workers.md")
	ok(t, err)
	for form, entry := range workerEntries {
		t.Run(form, func(t *testing.T) {
			origin, address := workersOrigin(), freeAddress(t)
			own, other := serve(t, origin), serve(t, origin)
			n := testkit.NewNode(t, binary, freeAddress(t), freeAddress(t))
			n.WriteFile("worker.js", code+entry)
			n.Configure(fmt.Sprintf(`registries:
  - {name: other, type: http, address: "http://%[1]s", listen: %[2]q}
  - name: shop
    type: http
    address: http://%[3]s
    listen: %[4]q
    server_names: [shop.example]
    handlers: [{plugin: worker.js, allow: [other], config: {OTHER: "http://%[1]s", NONE: null}}]
`, other, freeAddress(t), own, address))
			n.Start()
			n.AwaitReady()
			for i, c := range cases {
				switch got, message := c.ask(t, address, i); {
				case c.difference == "" && got != c.want:
					t.Errorf("%s\ngives %s %s\nwant  %s", c.code, got, message, c.want)
				case c.difference == "":
				case got == c.want || !strings.HasPrefix(got, "throws") || !strings.Contains(message, c.difference):
					t.Errorf("%s\ngives %s %s\nwant an error about %s", c.code, got, message, c.difference)
				case !strings.Contains(string(manual), c.difference):
					t.Errorf("the manual does not mention %s", c.difference)
				}
			}
		})
	}
}

func TestTheManualNamesEachOptionOfAFetch(t *testing.T) {
	_, _, code := readWorkers(t)
	manual, err := os.ReadFile("../../docs/extend/handler-caching.md")
	ok(t, err)
	options := regexp.MustCompile(`tried\(\{(?:cf: \{)?(\w+)`).FindAllStringSubmatch(code, -1)
	if len(options) == 0 {
		t.Fatal("no case tries an option")
	}
	for _, option := range options {
		if !strings.Contains(string(manual), "`"+option[1]+"`") {
			t.Errorf("the manual does not say what %s does", option[1])
		}
	}
}

func TestWorkerdGivesTheRecordedAnswers(t *testing.T) {
	testkit.FurtherVersion(t, "workerd")
	lines, cases, code := readWorkers(t)
	for form, entry := range workerEntries {
		dir := filepath.Dir(testkit.Files(t, "worker.js", code+entry, "wrangler.toml", wranglerHead+"main = 'worker.js'\nvars.OTHER = 'http://other.example'"))
		address := runOnWorkerd(t, dir, serve(t, workersOrigin()))
		for i, c := range cases {
			got, message := c.ask(t, address, i)
			if lines[c.line] = strings.TrimSuffix(c.code+gives+got+differs+c.difference, differs); got != c.want && !*updateWorkers {
				t.Errorf("in workerd, as a %s, %s\ngives %s %s\nwant  %s", form, c.code, got, message, c.want)
			}
		}
	}
	if *updateWorkers {
		ok(t, os.WriteFile(workersFile, []byte(strings.Join(lines, "\n")), 0o644))
	}
}
