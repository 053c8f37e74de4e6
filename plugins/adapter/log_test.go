package adapter_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins"
)

func TestTheLinesOfAnAdapterHaveItsRequestsWithoutSecrets(t *testing.T) {
	h := adapterHost(t, plugins.HostOptions{})
	defer h.Close()
	url := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) })
	o := echoOptions(url)
	o.Config = map[string]any{"url": url + "/MADE-UP-1?any=MADE-UP-2&page=2&key=1234&MADEUP3==&MADE-UP-4&next=", "token": "MADE-UP-1"}
	a, err := h.OpenAdapter(o)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	fails(t, a, "web", "guest", "403")
	log, err := h.Log("echo", 0)
	var got []string
	for _, l := range log.Lines {
		got = append(got, strings.Join([]string{l.Kind, l.Service, l.Text, l.Outcome}, "|"))
	}
	hashless := regexp.MustCompile(`\*{3}[0-9a-f]{4}`).ReplaceAllString(strings.Join(got, " "), "#")
	if want := "http|web|GET " + url + "/*** (any=#, page=2, key=#, #, #, next=#)|403 failure|web|guest: UNAVAILABLE: its status is 403|"; err != nil || hashless != want {
		t.Errorf("%q, %v\nwant %s", got, err, want)
	}
}

func TestFailuresLinesAndFixturesOutlastTheVersionThatHadThem(t *testing.T) {
	h := adapterHost(t, plugins.HostOptions{})
	defer h.Close()
	o := echoOptions(serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	failing, err := h.OpenAdapter(o)
	if err != nil {
		t.Fatal(err)
	}
	o.Plugin = copied(t, "echo")
	next, err := h.OpenAdapter(o)
	if err != nil {
		t.Fatal(err)
	}
	defer next.Close()
	fails(t, failing, "web", "guest", "403") // calls may end after the next version has begun
	_ = failing.Close()
	if s := next.Status(); len(s.RecentFailures) != 1 || s.Running.Failed != 0 || s.Problem() != "" {
		t.Errorf("%+v", s)
	}
	if log, err := h.Log("echo", 0); err != nil || len(log.Lines) != 2 {
		t.Errorf("%+v, %v", log, err)
	}
	if _, err := h.Fixture("echo", "web"); err != nil {
		t.Error(err)
	}
}
