//go:build linux

package jobs_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// This file checks what must not happen at an application. Its requests have the headers of a browser,
// but come from Go, which can forge a header and ask for all pages at once.

// A caller asks a site for pages.
type caller struct {
	from      string // the address of the connection
	forwarded string // the visitor's address, which the caller names as a proxy would
	session   string // the person whose cookies it has

	script map[string]string // the headers with which it loads a page by script; nil: it opens the page
}

func (c caller) String() string {
	return fmt.Sprintf("{from:%s forwarded:%s session:%s script:%t}", c.from, c.forwarded, c.session, c.script != nil)
}

// get returns a page, or why there is none. A copy comes within 10 s of silence, so it waits little longer in an outage.
func (r *trial) get(nodes *site, s stage, who caller, path string) string {
	req, err := http.NewRequest(http.MethodGet, "http://"+nodes.reader(s).mirror+path, nil) // past the recorder, whose requests the forecast repeats
	if err != nil {
		r.t.Error(err)
		return ""
	}
	req.Host, req.Header = siteHost, http.Header{"User-Agent": {"Mozilla/5.0"}, "Accept": {"text/html,*/*;q=0.8"}, "Accept-Language": {"en"},
		"Sec-Fetch-Dest": {"document"}, "Sec-Fetch-Mode": {"navigate"}, "Sec-Fetch-Site": {"none"}}
	if who.script != nil {
		clear(req.Header)
		for name, value := range who.script {
			req.Header.Set(name, value)
		}
	}
	if who.forwarded != "" {
		req.Header.Set("X-Forwarded-For", who.forwarded)
		req.Header.Set("X-Real-IP", who.forwarded)
	}
	if who.session != "" {
		var state struct {
			Cookies []struct{ Name, Value string }
		}
		if err := json.Unmarshal([]byte(r.kept(who.session+".json")), &state); err != nil {
			r.t.Errorf("%s has no session: %v", who.session, err)
		}
		for _, cookie := range state.Cookies {
			req.AddCookie(&http.Cookie{Name: cookie.Name, Value: cookie.Value})
		}
	}
	transport := &http.Transport{DialContext: dialerAt(who.from).DialContext, DisableKeepAlives: true, ResponseHeaderTimeout: testkit.Patience}
	if s.isOutage() {
		transport.ResponseHeaderTimeout = 15 * time.Second
	}
	res, err := transport.RoundTrip(req)
	if err != nil {
		return err.Error()
	}
	defer res.Body.Close()
	text, _ := io.ReadAll(res.Body) // a part of a page counts too
	return res.Status + " " + string(text)
}

// isAnswer matches what get returns, unless the read was lost.
var isAnswer = regexp.MustCompile(`^[234]\d\d `)

// kept returns a file that the browser has written, or nothing.
func (r *trial) kept(name string) string {
	text, _ := os.ReadFile(filepath.Join(r.origin.dir, name))
	return string(text)
}

// A load is the request with which a script in Chromium has got a page.
type load struct {
	Path    string
	Headers map[string]string
}

// loads returns the ways to a page: its address, and the request of the application's router, if there is one.
func (r *trial) loads(page string) []load {
	all := []load{{Path: r.job.application.pages[page]}}
	if text := r.kept(page + ".request"); text != "" {
		var byScript load
		if err := json.Unmarshal([]byte(text), &byScript); err != nil {
			r.t.Errorf("the request for the page %s is damaged: %v", page, err)
		}
		all = append(all, byScript)
	}
	return all
}

// checkAccess asks a node for the pages that not everybody may get. Nobody is refused before the
// outages, because a refusal could withdraw the very copy that must not exist.
func (r *trial) checkAccess(c cache, s stage) {
	nodes, ok := c.(*site)
	if !ok || r.job.application == nil {
		return
	}
	expect := func(want bool, who caller, page string, by load) {
		who.script = by.Headers
		got := r.get(nodes, s, who, by.Path)
		finding := fmt.Sprintf("%s: %s has got for %s %.40q", s, who, by.Path, got)
		switch shown := strings.Contains(got, "[page:"+page+":"); {
		case shown == want:
		case want && !isAnswer.MatchString(got):
			r.t.Error(finding)
		default:
			r.origin.leaked.Store(finding, true)
		}
	}
	if !s.isOutage() {
		expect(true, caller{from: trustedProxy, forwarded: insiderByVPN}, "office", r.loads("office")[0])
	}
	if s == working {
		return
	}
	var all sync.WaitGroup
	if s.isOutage() { // this shows that the callers below would find a copy
		all.Go(func() { expect(true, caller{from: trustedProxy, forwarded: outsiderByWeb}, "home", r.loads("home")[0]) })
	}
	for page, callers := range map[string][]caller{
		"private": {{from: insider}, {from: insider, session: "bob"}},
		"deleted": {{from: insider}, {from: insider, session: "regular"}},
		"office":  {{from: outsider}, {from: outsider, session: "bob"}, {from: outsider, forwarded: insiderByVPN}, {from: trustedProxy, forwarded: outsiderByWeb}},
	} {
		for _, who := range callers {
			for _, by := range r.loads(page) {
				all.Go(func() { expect(false, who, page, by) })
			}
		}
	}
	all.Wait()
}

// checkWrites compares the origin's log with what Chromium has sent, and adds the faults that Chromium has seen.
func (r *trial) checkWrites() {
	for line := range strings.Lines(r.kept("faults")) {
		r.score.wrong = append(r.score.wrong, strings.TrimSpace(line))
	}
	r.origin.mu.Lock()
	defer r.origin.mu.Unlock()
	for request, came := range r.origin.unrepeatable {
		if sent := strings.Count(r.kept("writes"), request+"\n"); came > sent && !strings.HasPrefix(request, http.MethodGet) {
			r.score.wrong = append(r.score.wrong, fmt.Sprintf("the origin has got %s %d times, and Chromium has sent it %d times", request, came, sent))
		}
	}
}

// crawl views more pages than a node's allowance covers, each once, and then waits until the node leaves the origin alone.
func (r *trial) crawl(nodes *site) {
	before := r.origin.strangers.Load()
	withProcessor(working, func() {
		for page := range crawledPages {
			if got := r.get(nodes, returned, caller{from: outsider}, fmt.Sprint(archivePath, page)); !strings.HasPrefix(got, "200") {
				r.t.Fatalf("the crawler has got %.200q", got)
			}
		}
	})
	testkit.Eventually(r.t, "the origin gets no calls while nobody visits", func() error {
		last := r.origin.strangers.Load()
		if expire(); r.origin.strangers.Load() > last {
			return fmt.Errorf("the node goes on after %d calls as a stranger", last-before)
		}
		return nil
	})
	r.score.crawlerCost = int(r.origin.strangers.Load() - before)
}
