package node

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
)

// forecasting opens a mirror. It returns its address, and a function that holds its forecast to a pattern.
func forecasting(t *testing.T, keys string, origin http.HandlerFunc) (string, func(pattern string)) {
	server := httptest.NewServer(origin)
	t.Cleanup(server.Close)
	n, address := advice{}.open(t, server.URL, keys)
	return address, func(pattern string) {
		t.Helper()
		n.forecasts.outdated.Store(true)
		if got := fmt.Sprintf("%+v", n.Coverage()); !regexp.MustCompile(pattern).MatchString(got) || strings.Contains(got, "hush") {
			t.Errorf("got %s, want %q and no secret", got, pattern)
		}
	}
}

func TestTheForecastLeadsWithTheWorstKindOfRead(t *testing.T) {
	t.Parallel()
	address, expect := forecasting(t, "profile: npm", func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, ".tgz") {
			w.Header().Set("Vary", "*")
		}
		io.WriteString(w, "{}")
	})
	for range enoughReads / 2 {
		exchange(address, "GET /a")
		exchange(address, "GET /a/-/a.tgz")
	}
	expect(`answer 0 % of the reads of packages\. .* [45]\d % of all reads.* Answered:0 `)
}

func TestTheForecastSeesAChangeOfALongListWithoutValidators(t *testing.T) {
	t.Parallel()
	var version atomic.Int64
	address, expect := forecasting(t, "profile: go", func(w http.ResponseWriter, r *http.Request) {
		responds(fmt.Sprint(version.Load(), strings.Repeat(" ", 70<<10)))(w, r)
	})
	for range enoughReads / 2 {
		exchange(address, "GET /a/@v/list")
		exchange(address, "GET /a/@v/v0.zip")
	}
	version.Add(1)
	exchange(address, "GET /a/@v/list")
	expect("answer 0 % of the reads of lists.*no download has followed it")
}

const namesTheHost = "past the mirror, to https://files.example .*add https://files.example to `hosts` .`--hosts`"

func TestAListThatLeadsPastTheMirrorFailsTheForecastLongAfterItsRead(t *testing.T) {
	t.Parallel()
	address, expect := forecasting(t, "profile: helm", responds("a:\n  urls:\n  - https://files.example/a.tgz?sig=hush\n"))
	exchange(address, "GET /index.yaml")
	expect("too few reads.*" + namesTheHost)
	for range enoughReads {
		exchange(address, "GET /b.tgz")
	}
	expect("answer 0 % of the reads of lists.*" + namesTheHost)
}

func TestTheForecastNamesTheRuleForJSONThatLeadsPastTheMirror(t *testing.T) {
	t.Parallel()
	const (
		downloads, own, foreign = "profile: downloads", `{"dist":{"url":"ORIGIN/a.zip"}}`, `{"dist":{"url":"https://files.example/a.zip"}}`
		namesTheRule, silent    = "past the mirror, to http://127.*set `content: index` in a rule for its path}", `Groups:\[(\{Cause:[^p][^}]*\} ?)*\]`
	)
	for _, row := range []struct{ keys, list, want string }{
		{downloads, own, namesTheRule},
		{downloads, `[{"linux":["ORIGIN/a.zip"]}]`, namesTheRule},
		{downloads, foreign, "`content: index`.*add https://files.example to `hosts`"},
		{downloads, `{"home":"ORIGIN/a","source":"https://files.example/a.zip"}`, silent},
		{downloads + `, rules: [{path: "*.json", content: index}]`, own, silent},
		{"strict: false", own, namesTheRule},
		{"strict: false", foreign, silent},
		{"profile: api", own, silent},
	} {
		address, expect := forecasting(t, row.keys, func(w http.ResponseWriter, r *http.Request) {
			responds(strings.ReplaceAll(row.list, "ORIGIN", "http://"+r.Host))(w, r)
		})
		exchange(address, "GET /a.json")
		expect(row.want)
	}
}

func TestTheForecastNamesTheHostOfARedirectWhetherOrNotThatIsStored(t *testing.T) {
	t.Parallel()
	for _, directive := range []string{"no-cache", "private", "max-age=3600"} {
		address, expect := forecasting(t, "profile: downloads", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Cache-Control", directive)
			http.Redirect(w, r, "https://files.example/hush", http.StatusFound)
		})
		req, _ := http.NewRequest(http.MethodGet, "http://"+address+"/a.tgz", nil)
		req.Close = true
		resp, err := http.DefaultTransport.RoundTrip(req) // a client would follow the redirect
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		expect(namesTheHost)
	}
}

// A clone at the start of the span may count as cached before it.
const nearlyNone = `answer 1?\d % of the reads of files`

func TestTheForecastExpectsNoCommitDuringAnOutage(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		commits          int64 // before each clone
		more, user, want string
	}{
		"clones of new commits": {commits: 1, want: "answer 100 % of the reads,"},
		"clones of old commits": {want: nearlyNone},
		"fetches":               {commits: 1, more: "000bhave 1\n", want: `answer [45]\d % of the reads`},
		"a token for each":      {commits: 1, user: "{new}", want: nearlyNone},
	} {
		t.Run(name, func(t *testing.T) {
			var head atomic.Int64
			address, expect := forecasting(t, "profile: git", func(w http.ResponseWriter, r *http.Request) { responds(fmt.Sprint(head.Load()))(w, r) })
			for i := range enoughReads {
				head.Add(row.commits)
				exchange(address, "POST /app.git/git-upload-pack 0014command=ls-refs\n0000")
				clone := fmt.Sprintf("POST /app.git/git-upload-pack 0032want %040x\n%s00000009done\n", i, row.more)
				exchange(address, clone, reads("Authorization", "Bearer ann"+row.user)(i)...)
			}
			expect(row.want)
		})
	}
}
