package load

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"
)

const (
	loggedRequest = `"GET /a?x=1 HTTP/1.1"`
	combinedLine  = `10.0.0.1 - - [10/Oct/2026:15:55:30 +0200] ` + loggedRequest + ` 404 200 "-" "a msg=b {\x22 GET /b HTTP/1.1"`
	haproxyHead   = `10.0.0.1:3333 [10/Oct/2026:13:55:30.000] fe be/s1 0/0/0/0/0 404 12 - - ---- 1/1/0/0/0 0/0 `
	caddyFields   = `"request":{"remote_ip":"::1","proto":"HTTP/2.0","method":"GET","host":"a.test","uri":"/a?x=1","headers":{"Accept":["*/*"]}},"size":12,"status":404,"resp_headers":{"Status":["1"]}}`
)

// logLines all tell of one request, which ended with 404 at 13:55:30 UTC.
var logLines = map[string]string{
	"combined":                     combinedLine,
	"time first":                   `2026-10-10T13:55:30+00:00 10.0.0.1 ` + loggedRequest + ` 404 12`,
	"time last":                    `10.0.0.1 ` + loggedRequest + ` 404 12 [2026-10-10 13:55:30]`,
	"host before the request":      `10.0.0.1 - - [10/Oct/2026:13:55:30 +0000] "a.test" 443 ` + loggedRequest + ` 404 12`,
	"status before the request":    `10.0.0.1 - - [10/Oct/2026:13:55:30 +0000] 404 ` + loggedRequest + ` 123`,
	"no quotes":                    `10.0.0.1 - - [10/Oct/2026:13:55:30 +0000] GET /a?x=1 HTTP/1.1 "404" 12`,
	"LTSV":                         "time:[10/Oct/2026:13:55:30 +0000]\thost:10.0.0.1\treq:GET /a?x=1 HTTP/1.1\tstatus:404",
	"nginx's request":              `{"time_local":"10/Oct/2026:13:55:30 +0000","request":"GET /a?x=1 HTTP/1.1","status":"404"}`,
	"nginx's uri":                  `{"@timestamp":"2026-10-10 13:55:30Z","method":"GET","uri":"/a?x=1","args":"x=1","status":404}`,
	"nginx's uri and args":         `{"msec":"1791640530.000","request_method":"GET","uri":"/a","args":"x=1","status":404}`,
	"ingress-nginx":                `{"time":"2026-10-10T13:55:30+00:00","status":404,"path":"/a","request_query":"x=1","method":"GET"}`,
	"Caddy":                        `{"level":"error","ts":1791640530.0,"logger":"http.log.access.log0","msg":"handled request",` + caddyFields,
	"Caddy's console":              "2026/10/10 13:55:30.000\t\x1b[34mINFO\x1b[0m\thttp.log.access\thandled request\t{" + caddyFields,
	"Traefik":                      `10.0.0.1 - - [10/Oct/2026:13:53:30 +0000] ` + loggedRequest + ` 404 12 "-" "-" 1 "web@file" "http://10.0.0.2" 120000ms`,
	"Traefik's JSON":               `{"DownstreamStatus":404,"OriginStatus":0,"RequestMethod":"GET","RequestPath":"/a?x=1","StartUTC":"2026-10-10T13:53:30.1Z","level":"info","msg":"","time":"2026-10-10T13:55:30Z"}`,
	"HAProxy":                      `Oct 10 13:55:30 lb haproxy[1]: 10.0.0.1:3333 [10/Oct/2026:13:53:29.500] fe~ be/s1 0/0/-1/1/120500 404 200 - - ---- 1/1/0/0/0 0/0 {a.test} "GET https://a.test/a?x#3D1 HTTP/2.0"`,
	"HAProxy's captures":           haproxyHead + `{GET /b HTTP/1.1|a msg=b} {x} ` + loggedRequest,
	"Traefik's headers":            `{"DownstreamStatus":404,"RequestMethod":"GET","RequestPath":"/a?x=1","request_Method":"PUT","request_Uri":"/b","time":"2026-10-10T13:55:30Z"}`,
	"nginx without escape=json":    `{"time":"2026-10-10T13:55:30+00:00","request":"GET /a?x\x3D1 HTTP/1.1","status":404,"agent":"\x22a\x22"}`,
	"a table's export":             `{"ts":1791640530.0,"method":"GET","URL":"/b","Url":"/c","url":"/a?x=1","status":404.0}`,
	"addresses before the request": `[10/Oct/2026:13:55:30 +0000] - 10.0.0.1 10.0.0.2 a.test 443 - - 7 ` + loggedRequest + ` 404`,
	"HAProxy's JSON":               `{"request_date":"10/Oct/2026:13:55:30.000","status_code":404,"http_request":"GET /a?x=1 HTTP/1.1"}`,
	"ALB":                          `https 2026-10-10T13:55:30.000000Z app/lb/50dc 10.0.0.1:2817 10.0.0.2:80 0.000 0.001 0.000 404 404 34 200 "GET https://a.test:443/a?x=1 HTTP/1.1" "curl/8" - - 0 2026-10-10T13:53:30.000000Z "forward"`,
	"ALB without a target":         `h2 2026-10-10T13:55:30.000000Z app/lb/50dc 10.0.0.1:2817 - -1 -1 -1 404 - 34 200 "GET https://a.test:443/a?x=1 HTTP/2.0" "curl/8"`,
	"ALB's JSON":                   `{"time":"2026-10-10T13:55:30.000000Z","elb_status_code":"404","request_line":"GET http://a.test:80/a?x=1 HTTP/1.1"}`,
	"Envoy":                        `[2026-10-10T13:55:30.000Z] ` + loggedRequest + ` 404 - 0 12 1 1 "-" "curl/8"`,
	"edgecache":                    `time=2026-10-10T13:55:30.000Z level=INFO msg=request mirror=m method=GET path="/a?x=1" status=404 outcome=hit`,
}

// wrappers put a line into the log of a container.
var wrappers = map[string]func(line string) string{
	"itself":  func(line string) string { return line },
	"Compose": func(line string) string { return "web-1  | " + line },
	"CRI":     func(line string) string { return "2026-10-10T13:55:30.000000000Z stdout F " + line },
	"Docker": func(line string) string {
		text, _ := json.Marshal(map[string]string{"log": line + "\n", "stream": "stdout", "time": "2026-10-10T13:55:30Z"})
		return string(text)
	},
}

func TestTheLogsOfUsualServersAreReadAlsoFromContainers(t *testing.T) {
	ended := time.Date(2026, 10, 10, 13, 55, 30, 0, time.UTC)
	for server, line := range logLines {
		for wrapper, wrap := range wrappers {
			e, err := parseLine(wrap(line))
			if err != nil || !e.logged || e.server+e.method+e.target != "GET/a?x=1" || e.status != 404 || !e.time.Equal(ended) {
				t.Errorf("%s in %s: %+v at %s, %v", server, wrapper, e.request, e.time, err)
			}
		}
	}
}

func TestATargetIsSentAsItsClientSentIt(t *testing.T) {
	const quotes = `/q?j={"a":"b\c"}`
	for line, want := range map[string]string{
		`[10/Oct/2026:13:55:30 +0000] "GET /q?j={\x22a\x22:\x22b\x5Cc\x22} HTTP/1.1" 200`: quotes, // nginx
		`[10/Oct/2026:13:55:30 +0000] "GET /q?j={\"a\":\"b\\c\"} HTTP/1.1" 200`:           quotes, // Apache
		`[10/Oct/2026:13:55:30 +0000] "GET /q?j={"a":"b\c"} HTTP/1.1" 200`:                quotes, // Traefik
		haproxyHead + `"GET /q?j={#22a#22:#22b\c#22} HTTP/1.1"`:                           quotes,
		`{"request":"GET /caf\xC3\xA9 HTTP/1.1"}`:                                         "/caf%C3%A9",
		`{"request":"GET /a\\x41 HTTP/1.1"}`:                                              `/a\x41`,
		`{"method":"GET","uri":"/100% c#","args":"y=%20"}`:                                "/100%25%20c%23?y=%20",
		`{"method":"GET","uri":"/a%20b?y=%"}`:                                             "/a%20b?y=%",
		`{"method":"GET","request_uri":"/100%","uri":"/b"}`:                               "/100%",
	} {
		if e, err := parseLine(line); err != nil || e.target != want {
			t.Errorf("%s: %q, %v; want %q", line, e.target, err, want)
		}
	}
}

func TestAnUnreadableLineIsRefusedForItsCause(t *testing.T) {
	for line, want := range map[string]error{
		haproxyHead + `"<BADREQ>"`:    errRequest,
		haproxyHead + `{a} "GET /a?x`: errCut,
		`{`:                           errNotLines,
		`{"method":"GET","url":"/a","header":{"A":"b"}}`:                errTarget,
		`{"method":"GET","url":"/a","header":{"A":["b"]},"note":1}`:     errTarget,
		`{"method":"PUT","url":"/a","body":"no base64"}`:                errTarget,
		`{"method":"PUT","url":"/a","body":"of a log","status":200}`:    nil,
		`{"method":"PUT","url":"/a","body":"of a log","ts":1791640530}`: nil,
	} {
		if _, err := parseLine(line); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", line, err, want)
		}
	}
}

func TestAMessageAboutARequestIsNotSentAgain(t *testing.T) {
	for _, line := range []string{
		`2026/10/10 13:55:30 [error] 29#29: *1 open() "/a" failed, client: 10.0.0.1, server: a, request: ` + loggedRequest + `, host: "a"`,
		`{"level":"error","ts":1791640530.0,"logger":"http.log.error","msg":"dial tcp: connection refused",` + caddyFields,
		"2026/10/10 13:55:30.000\tERROR\thttp.log.error\tdial tcp\t{" + caddyFields,
		`{"time":"2026-10-10T13:55:30Z","msg":"a handler fails","mirror":"m","method":"GET","path":"/a","status":500}`,
		`{"level":"info","time":"2026-10-10T13:55:30Z","message":"Starting provider"}`,
		`2026/10/10 13:55:30 [info] 29#29: *2 client sent invalid request, client: 10.0.0.1, server: , request: "GET /a b HTTP/1.1"`,
		`web-1  | 2026/10/10 13:55:30 [notice] 1#1: using the "epoll" event method`,
		"\x1b[90m2026-10-10T13:55:30Z\x1b[0m \x1b[32mINF\x1b[0m \x1b[1mStarting provider\x1b[0m",
		`2026-10-10T15:55:30+02:00 ERR Router is not valid`,
		wrappers["Docker"]("/docker-entrypoint.sh"),
		wrappers["Docker"](`{"method":"GET","url":"http://other.test/"}`),
	} {
		l, err := openText(t, combinedLine+"\n"+line, ListOptions{})
		if err != nil || l.Requests != 1 || l.Others != 1 {
			t.Errorf("%s: %+v, %v", line, l, err)
		}
	}
}

func TestAURLThatLooksLikeALogStaysAURL(t *testing.T) {
	l, err := openText(t, strings.Join([]string{`/a?q={"url":"/b"}`, `GET /a?q={"msg":1}`, `Referer: GET /c HTTP/1.1`}, "\n"), ListOptions{})
	if err != nil || l.Log || l.Requests != 2 {
		t.Errorf("%+v, %v", l, err)
	}
}
