//go:build linux

package jobs_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/edgecache/edgecache/internal/testkit"
)

// These scripts ask for a fixed time in the year 2100, which the server's long lookback answers with its
// newest sample. So the same query can have a new answer. Only the query named now has another time in each run.
const (
	promtoolScript = `ask() { name=$1; shift; timeout 15 $PROGRAM query "$@" $URL "report{read='$name'}" >answer && mv answer got/$name || true; }
for pass in $PASSES; do
	ask instant instant --time 4102444800
	ask range range --start 4102444800 --end 4102444860 --step 30s
	ask now instant
done`
	queryScript = `ask() { name=$1; shift; curl -fsS --compressed -m 15 --remove-on-error -o got/$name --data-urlencode "query=report{read='$name'}" "$@" || true; }
for pass in $PASSES; do
	ask first $URL/api/v1/query
	ask second $URL/api/v1/query
	ask get --get $URL/api/v1/query
done`
)

func prometheusJobs() []job {
	return []job{{name: "prometheus", profile: "prometheus", quick: true, partial: true, rounds: 6, direct: true, serve: servePrometheus, publish: awaitScrape,
		clients: []client{
			{program: "prometheus/usr/bin/promtool", script: promtoolScript, reads: always("instant", "range", "now")},
			{program: "curl", script: queryScript, reads: always("first", "second", "get")},
		},
		nginx:    nginxSetup{key: "$request_body|$http_accept_encoding", server: "proxy_cache_methods POST;"},
		settings: "  forward: [\"*\"]\n  rules: [{path: \"*\", invalidate: none}]\n"}}
}

// servePrometheus starts a real one, which scrapes a series for each read.
func servePrometheus(o *origin) http.Handler {
	exporter := testkit.NewServer(o.t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for _, read := range []string{"instant", "range", "now", "first", "second", "get"} {
			fmt.Fprintf(w, "report{read=%q, text=%q} 1\n", read, mark(anybody, read, int(o.version.Load())))
		}
	}))
	config := testkit.Files(o.t, "prometheus.yml", fmt.Sprintf("scrape_configs: [{job_name: reports, scrape_interval: 500ms, static_configs: [{targets: [%q]}]}]", exporter.Listener.Addr()))
	root, address := testkit.Installed(o.t, "prometheus"), testkit.Address(o.t)
	p := testkit.NewProcess(o.t, root+"/usr/bin/prometheus", "--config.file", config, "--storage.tsdb.path", o.dir, "--web.listen-address", address,
		"--query.lookback-delta", "100y", "--log.level", "error")
	p.Env = append(p.Env, libraryPath(root))
	p.Start()
	p.AwaitOK("http://" + address + "/-/ready")
	return o.proxyTo(address)
}

func awaitScrape(o *origin, _ edition) {
	testkit.Eventually(o.t, "Prometheus has the new version", func() error {
		res, err := plainClient.Get(o.backend + "/api/v1/query?query=report")
		if err != nil {
			return err
		}
		defer res.Body.Close()
		if text, err := io.ReadAll(res.Body); !strings.Contains(string(text), mark(anybody, "get", int(o.version.Load()))) {
			return fmt.Errorf("it has %s (error: %v)", text, err)
		}
		return nil
	})
}
