package server_test

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestTheForecastLearnsWhereAnIndexSendsClientsForItsFiles(t *testing.T) {
	const away = "https://files.example"
	for index, want := range map[string]string{
		`<a href="https://ann:hush@files.example/a.whl?sig=hush#sha256=1">`:                     away,
		`<a href='//files.example/a.whl'>`:                                                      away,
		`{"files":[{"url":"https:\/\/files.example\/a.whl"}]}`:                                  away,
		`{"dist": {"tarball": "https://files.example/a.tgz"}}`:                                  away,
		`{"dl":"https://files.example/crates","api":"https://home.example"}`:                    away,
		`{"packageContent":"https://files.example/a.nupkg"}`:                                    away,
		"- home: https://home.example/a.zip\n  urls:\n  - https://files.example/a.tgz\n":        away,
		`<a href="https://home.example/"><a href="../a.whl"><a href="ORIGIN/a.whl">`:            "",
		`<a href="https://listed.example/a.whl"><a href="https://mirror.example/a.whl">`:        "",
		`{"repository":{"url":"https://home.example/a.tgz"},"dist":{"tarball":"ORIGIN/a.tgz"}}`: "",
	} {
		n := start(t, func(w http.ResponseWriter, r *http.Request) {
			body := strings.ReplaceAll(index, "ORIGIN", "http://"+r.Host)
			if r.URL.Path == "/packed" {
				var packed bytes.Buffer
				packer := gzip.NewWriter(&packed)
				io.WriteString(packer, body)
				packer.Close()
				body = packed.String()
				w.Header().Set("Content-Encoding", "gzip")
			}
			answers(body, forAnHour, "Content-Type: text/html", "Content-Length: "+strconv.Itoa(len(body)))(w, r)
		}, func(c *config) {
			c.mirror.Hosts, c.mirror.ServerNames = []string{"https://listed.example"}, []string{"mirror.example"}
			c.mirror.Rules = []mirror.Rule{{Path: "*", ReplaceLinks: true, Content: mirror.ContentIndex}}
		})
		ledger := n.ports.AccessControl("api", "127.0.0.1:0", false).Traffic()
		ledger.Add("api")
		for _, request := range []string{"GET /plain", "GET /plain", "GET /packed"} {
			n.expect(200, request, "Accept-Encoding: gzip")
		}
		for _, r := range ledger.Sample("api").Reads {
			if d := r.Detour; (d == nil) != (want == "") || d != nil && (d.To != want || !d.Unlisted) {
				t.Errorf("%s: a %s of %s has %+v, want %q", index, r.Outcome, r.Name, d, want)
			}
		}
	}
}
