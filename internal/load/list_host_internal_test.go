package load

import (
	"bytes"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

func TestEachFormatKeepsItsHost(t *testing.T) {
	const (
		when    = `[10/Oct/2026:13:55:30 +0000] `
		common  = `10.0.0.1 - - ` + when + loggedRequest + ` 200 5`
		browser = ` "search.example" "bot.example \"b.example\" (+http://bot.example)"`
		envoy   = `[2026-10-10T13:55:30.000Z] ` + loggedRequest
		json    = `{"request":"GET /a HTTP/1.1",`
	)
	for want, lines := range map[string][]string{
		"a.test": {
			logLines["Caddy"], logLines["Caddy's console"], logLines["HAProxy"], logLines["ALB"], logLines["ALB's JSON"], logLines["host before the request"],
			`a.test:443 ` + common + browser, // Apache's vhost_combined
			`a.test:80 ` + common,
			`A.Test ` + common,
			`Oct 10 13:55:30 lb.example nginx: a.test ` + common,
			`10.0.0.1 a.test jo.doe ` + when + loggedRequest + ` 200 5`,
			`2026-10-10T13:55:30+00:00 10.0.0.1 a.test ` + loggedRequest + ` 200 5`,
			common + ` "a.test"`,
			common + ` a.test` + browser,
			common + ` "a.test" "-" "bot.example"`,
			common + browser + ` "10.0.0.9" "a.test"`,
			common + browser + ` TLSv1.3 upstream=b.test:80 host=a.test`,
			common + browser + ` host="a.test"`,
			`10.0.0.1 - - ` + when + `"GET http://a.test/a HTTP/1.1" 200 5`, // varnishncsa
			envoy + ` 200 - 0 12 1 1 "10.0.0.9" "curl/8" "0f1e" "a.test" "10.0.0.2:80"`,
			haproxyHead + `{curl/8|a.test} {text/html} ` + loggedRequest,
			"host:10.0.0.1\tvhost:a.test\treq:GET /a HTTP/1.1\tstatus:200",
			`{"RequestAddr":"a.test","RequestHost":"a.test","ClientHost":"10.0.0.1","RequestMethod":"GET","RequestPath":"/a"}`,
			`{"httpRequest":{"requestMethod":"GET","requestUrl":"https://a.test/a"}}`,
			json + `"host":"a.test","server_name":"b.test"}`,
			json + `"host":"machine-1","http_host":"a.test"}`,
			json + `"host":"10.0.0.1","server_name":"a.test"}`,
			json + `"authority":"a.test"}`,
			logLines["edgecache"] + ` bytes=5 whole=true took=41µs host=a.test`,
		},
		"shop:9080": {
			`shop:9080 ` + common,
			envoy + ` 200 - via_upstream - "-" 0 12 1 - "-" "curl/8" "0f1e" "shop:9080" "10.0.0.2:80" outbound|9080||shop.default.svc - -`, // Istio
		},
		"": {
			logLines["combined"], logLines["Traefik"], logLines["LTSV"], logLines["HAProxy's captures"], logLines["edgecache"],
			`client.example - jo.doe ` + when + loggedRequest + ` 200 5` + browser,
			`Oct 10 13:55:30 lb.example nginx: ` + common + browser + ` "10.0.0.9" 10.0.0.2:80 0.004`,
			`lb.example haproxy[1]: 10.0.0.1:3333 [10/Oct/2026:13:55:30.000] fe.example be/s1 0/0/0/0/0 200 12 - - ---- 1/1/0/0/0 0/0 ` + loggedRequest,
			json + `"host":"_"}`,
			json + `"host":"a.test\r\nCookie: b"}`,
			json + `"server_name":"*.a.test"}`,
		},
	} {
		for _, line := range lines {
			for wrapper, wrap := range wrappers {
				if e, err := parseLine(wrap(line)); err != nil || e.host != want {
					t.Errorf("%s in %s: %q, %v; want %q", line, wrapper, e.host, err, want)
				}
			}
		}
	}
}

func TestARequestHasTheHostOfItsLine(t *testing.T) {
	log := nginxLine(0, "GET http://a.test/") + nginxLine(0, "GET /")
	for _, tc := range []struct{ text, flag, want string }{
		{log, "", "a.test 127.0.0.1:1"},
		{log, "own", "own own"},
		{"http://a.test/\nhttp://a.test/b", "", "127.0.0.1:1 127.0.0.1:1"},
		{"http://a.test/\nGET https://b.test/\nA: b\nGET http://c.test/\nHost: own", "", "a.test b.test own"},
	} {
		l, err := openText(t, tc.text, ListOptions{})
		if err != nil {
			t.Fatal(err)
		}
		o := &Options{List: l, Once: true}
		if tc.flag != "" {
			o.Header = http.Header{"Host": {tc.flag}}
		}
		var sent bytes.Buffer
		for c := (&caller{schedule: testSchedule(t, o)}); c.schedule.take(c, 0); {
			sent.Write(c.request.Bytes())
		}
		hosts := strings.Join(regexp.MustCompile(`Host: \S+`).FindAllString(sent.String(), -1), " ")
		if got := strings.ReplaceAll(hosts, "Host: ", ""); got != tc.want {
			t.Errorf("%q has the hosts %q, want %q", tc.text, got, tc.want)
		}
	}
}

// The second host's copy is from before the pass, so an empty cache would have had no hit.
func TestTheEstimateKeepsHostsApart(t *testing.T) {
	r, q := newReplay(), &request{logged: true, target: "/a"}
	r.count(q, "GET", "a.test", &answer{told: true, asked: true})
	r.count(q, "GET", "b.test", &answer{told: true, ttl: 60})
	if p := r.result(&Options{List: &List{Survey: Survey{SpanS: 1}}}, &Result{Seconds: 1}); *p.LogHits != 0 {
		t.Errorf("%d hits", *p.LogHits)
	}
}
