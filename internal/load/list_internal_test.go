package load

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

func openText(t *testing.T, text string, o ListOptions) (*List, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "list")
	testkit.WriteFile(t, path, text)
	l, err := OpenList(t.Context(), path, o)
	if err == nil {
		t.Cleanup(l.Close)
	}
	return l, err
}

func zipped(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	io.WriteString(w, text)
	w.Close()
	return b.String()
}

func nginxLine(second int, request string) string {
	at := time.Date(2026, 1, 2, 0, 0, second, 0, time.UTC).Format("02/Jan/2006:15:04:05 -0700")
	return fmt.Sprintf(`127.0.0.1 - - [%s] "%s HTTP/1.1" 200 5 "-" "a msg=b"`+"\n", at, request)
}

const ownLog = `time=2026-01-02T00:00:00.001Z level=INFO msg="node started" path=/disk
Jan 02 host edgecache[1]: time=2026-01-02T00:00:01.001Z level=INFO msg=request mirror=m client=127.0.0.1 token="a path=/b" method=GET path="/a=b" status=200 outcome=hit
time=2026-01-02T00:00:02.001Z level=INFO msg=request mirror=m token="" method=GET path=/search?… status=200
{"time":"2026-01-02T00:00:03.001Z","msg":"request","mirror":"m","method":"HEAD","path":"/c","status":404}
{"time":"2026-01-02T00:00:04.001Z","msg":"request","mirror":"m","method":"PURGE","path":"/c","status":200}
time=2026-01-02T00:00:05.001Z level=INFO msg=request mirror=m token="" method=GET path=/cu`

var listTexts = []struct{ name, text, want, leftOut string }{
	{"URLs", "\ufeff# mine\r\nHTTP://A.test?x=1#y\r\n\r\n /b/é \r\"/c\"\n", "http://a.test/?x=1; /b/%C3%A9; /c", ""},
	{"UTF-16", "\xff\xfe/\x00a\x00", "/a", ""},
	{"gzip", zipped("/a\n/b"), "/a; /b", ""},
	{"targets", "GET http://a.test/1\nX-A: b\n# c\nx-a:c\nDELETE http://a.test/2\nhttp://a.test/3", "GET http://a.test/1 map[X-A:[b c]]; DELETE http://a.test/2; http://a.test/3", ""},
	{"targets in JSON", `{"method":"PUT","url":"http://a.test/","header":{"a":["b"]},"body":"aGk="}`, "PUT http://a.test/ map[A:[b]] hi", ""},
	{"a target without its body", "PUT /a\n@absent\nA: b\n/b", "/b", "1 unreadable line 2: the file with the body"},
	{"mistakes", "url\n/a b\nhttp://u:p@a.test/\n/ok", "/ok", "3 unreadable line 1: a URL, a path"},
	{"a long line", "/" + strings.Repeat("a", 3*longestLine) + "\n/ok\n?", "/ok", "2 unreadable line 1: longer than 1 MiB line 3"},
	{"nginx", nginxLine(0, `GET /a?q=\x22\xC3`) + nginxLine(1, "POST /b") + nginxLine(2, "GET http://other.test/c"), `GET /a?q="%C3; GET /c`, "1 with a write"},
	{"nginx in JSON", `{"request":"GET /a HTTP/2.0","status":"200"}` + "\n" + `{"request_method":"GET","request_uri":"/b"}`, "GET /a; GET /b", ""},
	{"a target in a log", nginxLine(0, "GET /a") + "DELETE http://other.test/\n", "GET /a", "line 2: not a line of an access log"},
	{"writes among targets", "DELETE /a\nA: b\nGET /b\nX-HTTP-Method-Override: PUT\n" + `{"method":"POST","url":"/c"}` + "\n/d", "/d", "3 with a write; --writes"},
	{"a log with vegeta's keys", `{"ts":1,"method":"GET","url":"http://a.test/a"}` + "\n" + `{"ts":2,"method":"PUT","url":"/b"}`, "GET /a", "1 with a write"},
	{"request lines", "GET http://a.test/a HTTP/1.1\nDELETE /b HTTP/1.1", "GET /a", "1 with a write"},
	{"a fragment before a log", "http://a.test/ref\n" + nginxLine(0, "GET /a"), "GET /a", "1 unreadable line 1: not a line of an access log"},
	{"zeros before a log", strings.Repeat("\x00", 5000) + `{"request":"GET /a HTTP/2.0"}`, "GET /a", ""},
	{"edgecache", ownLog, "GET /a=b; HEAD /c", "1 with a query, which edgecache's log does not keep left out: 1 with another message, or of another mirror left out: 1 unreadable line 6: the line is cut short"},
}

func TestListsAreReadInEachFormat(t *testing.T) {
	for _, tc := range listTexts {
		l, err := openText(t, tc.text, ListOptions{Writes: strings.HasPrefix(tc.name, "targets")})
		if err != nil {
			t.Errorf("%s: %v", tc.name, err)
			continue
		}
		var got []string
		for _, q := range l.kept {
			text := fmt.Sprintf("%s %s%s %v %s", q.method, q.server, q.target, q.header, q.body)
			got = append(got, strings.TrimSpace(strings.Replace(text, " map[]", "", 1)))
		}
		leftOut := strings.Join(strings.Fields(strings.Join(l.LeftOut(), " ")), " ")
		if strings.Join(got, "; ") != tc.want || !strings.Contains(leftOut, tc.leftOut) || (leftOut == "") != (tc.leftOut == "") {
			t.Errorf("%s: %q, and %q", tc.name, got, leftOut)
		}
	}
}

func TestAListThatCannotBeSentIsRefused(t *testing.T) {
	two := ownLog + "\nlevel=INFO msg=request mirror=n method=GET path=/n status=200"
	for text, want := range map[string]string{
		"": "no request", "web\n": "line 1", nginxLine(0, "PUT /a"): "--writes", two: "m, n: --mirror", zipped("/a\n/b\n")[:20]: "unexpected EOF", "PK\x03\x04": "no request to send",
		`[{"url":"/a"}]`: "one object a line", "PUT /a": "only with --writes", "/a\n/b\n" + nginxLine(0, "GET /c"): "one or the other",
	} {
		if _, err := openText(t, text, ListOptions{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	if _, err := openText(t, two, ListOptions{Mirror: "nope"}); err == nil || !strings.Contains(err.Error(), "only to m, n") {
		t.Errorf("an unknown mirror: %v", err)
	}
	if l, err := openText(t, two, ListOptions{Mirror: "m", Writes: true}); err != nil || l.Requests != 3 {
		t.Errorf("one mirror with its writes: %+v, %v", l, err)
	}
}

func TestALogIsDueByItsOwnTimes(t *testing.T) {
	var log string
	for _, second := range []int{0, 0, 10, 10, 9, 30} {
		log += nginxLine(second, "GET /")
	}
	l, _ := openText(t, log, ListOptions{})
	s := testSchedule(t, &Options{List: l, Once: true, Speed: 10})
	var due []time.Duration
	for c := (&caller{schedule: s}); s.take(c, time.Hour); {
		due = append(due, c.due)
	}
	if got := fmt.Sprint(due); got != "[0s 0s 1s 1.05s 1.05s 3s]" {
		t.Error(got)
	}
	if l, _ := openText(t, nginxLine(600, "GET /")+log+nginxLine(700, "GET /"), ListOptions{}); l.SpanS != 0 {
		t.Errorf("a log that is out of order spans %g s", l.SpanS)
	}
}

func TestOnlyWholeSecondsAreSpread(t *testing.T) {
	for _, tc := range []struct {
		format string
		times  []string
		want   string
	}{
		{`[10/Oct/2026:13:55:%s +0000] "GET / HTTP/1.1" 200 5 3ms`, []string{"00", "00", "01", "01"}, "[0s 0s 1s 1.5s]"},
		{`[10/Oct/2026:13:55:%s +0000] "GET / HTTP/1.1" 200 5`, []string{"00", "00", "00", "00", "01", "00", "01"}, "[0s 0s 0s 0s 1s 1s 1.5s]"},
		{`[10/Oct/2026:13:55:%s] "GET / HTTP/1.1" 200 5`, []string{"00.900", "01.000", "01.000", "01.100"}, "[0s 100ms 100ms 200ms]"},
	} {
		var log string
		for _, at := range tc.times {
			log += fmt.Sprintf(tc.format+"\n", at)
		}
		l, err := openText(t, log, ListOptions{})
		if err != nil {
			t.Fatal(err)
		}
		var due []time.Duration
		for _, q := range l.kept {
			due = append(due, q.at)
		}
		if got := fmt.Sprint(due); got != tc.want {
			t.Errorf("%s are due at %s, want %s", log, got, tc.want)
		}
	}
}

func heapBytes() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// The file also grows meanwhile, as the log of the node under test does.
func TestALongListIsNotHeldInMemory(t *testing.T) {
	const lines = 2 * mostKept / requestBytes
	before := heapBytes()
	l, _ := openText(t, strings.Repeat("/a\n", lines-1)+"/last\n", ListOptions{})
	f, err := os.OpenFile(l.file.Name(), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	io.WriteString(f, "/later\n")
	source, lasts := (&Options{List: l}).listed(0, 1), 0
	for range 2 * lines {
		if it, _ := source.next(); it.request.target != "/a" {
			lasts += len(it.request.target)
		}
	}
	if grown := heapBytes() - before; lasts != 2*len("/last") || grown > mostKept/2 {
		t.Errorf("two passes had %d bytes of other targets, and hold %d bytes", lasts, grown)
	}
	runtime.KeepAlive(source)
}

// FuzzList checks that whatever is read makes exactly one valid request.
func FuzzList(f *testing.F) {
	for _, tc := range listTexts {
		if len(tc.text) < 2000 {
			f.Add(tc.text, false)
			f.Add(tc.text, true)
		}
	}
	for _, line := range logLines {
		f.Add(line, true)
		f.Add(wrappers["Docker"](line), true)
	}
	p, err := (&Options{URL: "http://127.0.0.1:1"}).plan()
	if err != nil {
		f.Fatal(err)
	}
	p.keepsHosts = true
	f.Fuzz(func(t *testing.T, text string, log bool) {
		r := newReader(strings.NewReader(strings.ReplaceAll(text, "@", "@absent-\x00")), ListOptions{Writes: true}) // so that no file is read
		r.Log = log
		for q := r.next(); q != nil; q = r.next() {
			if q.logged && q.server != "" || q.target[0] != '/' || strings.ContainsAny(q.target, " \r\n") {
				t.Fatalf("%+v", q)
			}
			_ = example{q.target, q.line}.String()
			q.target = "/" // net/http refuses a wrong escape, which a log may have
			var sent bytes.Buffer
			p.writeLookup(&sent, item{request: q})
			rest := bufio.NewReader(&sent)
			if read, err := http.ReadRequest(rest); err == nil {
				if body, _ := io.ReadAll(read.Body); !bytes.Equal(body, q.body) || rest.Buffered() > 0 {
					t.Fatalf("%+v has the body %q", q, body)
				}
			} else if len(q.header["Host"]) < 2 {
				t.Fatalf("%+v: %v", q, err)
			}
		}
	})
}
