package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"time"
)

// siteTraffic is what two browsers ask of a web site. What neither passes nor is new, is a hit.
type siteTraffic struct {
	folder         string  // of the origin
	passes, misses float64 // shares of the requests
	loggedIn       bool    // each request has a session's cookie, and is for one stored page
}

const (
	sitePages = 1000 // that are hits
	// siteMostRequests is more than a server answers in a second, unless all are hits.
	siteMostRequests = 60_000
	// siteStreams are under way on a browser's one connection. Each further connection of h2load would repeat its URLs.
	siteStreams = 32
	// A round has a garbage collection of a full memory, and all rounds together have no new name twice.
	siteShortest, siteLongest = 1500 * time.Millisecond, 4 * time.Second
	// siteTolerance is wide, because two full nodes evict and collect in different rounds.
	siteTolerance = 0.1
)

// firefox has the headers of browserHits in the spelling of the other browser.
var firefox = []string{
	"User-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:143.0) Gecko/20100101 Firefox/143.0",
	"Accept: text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8",
	"Accept-Language: en-US,en;q=0.5",
	"Accept-Encoding: gzip, deflate, br, zstd",
	"Referer: https://www.example.com/",
	"Upgrade-Insecure-Requests: 1",
	"Sec-Fetch-Dest: document",
	"Sec-Fetch-Mode: navigate",
	"Sec-Fetch-Site: same-origin",
	"Sec-Fetch-User: ?1",
	"Priority: u=0, i",
}

// browsers returns the headers of each.
func (s siteTraffic) browsers(http2 bool) [][]string {
	chrome := browserHits
	if http2 {
		chrome = chrome.overHTTP2(siteStreams)
	}
	if s.loggedIn {
		chrome = chrome.loggedIn()
	}
	other := chrome
	other.headers = firefox
	return [][]string{chrome.lines(), other.lines()}
}

// on returns the contest of a site's servers for this traffic.
func (s siteTraffic) on(shape siteShape) contest {
	return contest{lasting: true, shortest: siteShortest, longest: siteLongest, tolerance: siteTolerance, ranked: shape.members == 0,
		running: func(ctx context.Context, b *bench) ([]*entrant, error) {
			servers, err := b.openSite(ctx, shape)
			if err != nil {
				return nil, err
			}
			v := &visit{siteTraffic: s, site: servers, duration: b.duration, drawn: map[[2]int][]string{}}
			if err := v.begin(ctx); err != nil {
				return nil, err
			}
			_, err = b.takeTurns(ctx, servers.entrants, 0, b.duration*2/3) // h2load spends its first turns on reading the URLs
			return servers.entrants, err
		}}
}

// A visit is the traffic of one figure on a site.
type visit struct {
	siteTraffic
	site     *site
	duration time.Duration       // of a round
	stored   []string            // the paths of the hits
	drawn    map[[2]int][]string // by browser and round
}

// begin lets the servers store the pages of the hits, and gives them their loads.
func (v *visit) begin(ctx context.Context) (err error) {
	switch {
	case v.loggedIn:
		_, v.stored, err = v.site.storePages(ctx, v.folder, 1)
	case v.misses < 1:
		_, v.stored, err = v.site.storePages(ctx, v.folder, sitePages)
	}
	for _, e := range v.site.entrants {
		v.enter(ctx, e)
	}
	return err
}

// storePages has each browser fetch half of some new pages, and then the other's half. It fails unless
// each server has stored them, and asks the origin again for a user. The pages are new, because
// Traffic Server overwrites its oldest pages however much they are read.
func (s *site) storePages(ctx context.Context, folder string, count int) (first int, paths []string, err error) {
	first = s.names.successive(count)
	for i := range count {
		paths = append(paths, folder+crawlName(first+i))
	}
	browsers := siteTraffic{}.browsers(false)
	return first, paths, onEach(s.entrants, func(e *entrant) error {
		var calls int
		for pass := range 3 {
			some, someErr := e.read(ctx, paths[:count/2], browsers[pass%2])
			rest, restErr := e.read(ctx, paths[count/2:], browsers[(pass+1)%2])
			if err := errors.Join(someErr, restErr); err != nil {
				return err
			}
			calls = some + rest
		}
		if !seldom(float64(calls), float64(count)) {
			return fmt.Errorf("%d of %d pages were not stored", calls, count)
		}
		calls, err := e.read(ctx, paths[:1], browserHits.loggedIn().lines())
		if err == nil && calls == 0 {
			err = errors.New("a user got the page of a visitor")
		}
		return err
	})
}

// enter gives a server a load for each browser.
func (v *visit) enter(ctx context.Context, e *entrant) {
	var loads []func(int) (generator, error)
	var answered []string // in the last round of the first browser
	for browser, lines := range v.browsers(v.site.http2) {
		loads = append(loads, func(round int) (generator, error) {
			paths := v.draw(browser, round)
			g, err := v.site.generator(e.front.base, paths, lines, round)
			if count := g.answers; browser == 0 {
				g.answers = func(output string) (float64, error) {
					n, err := count(output)
					answered = paths[:min(int(n), len(paths))]
					return n, err
				}
			}
			return g, err
		})
	}
	e.load, e.otherLoads = loads[0], loads[1:]
	e.watch = func() (verdict, error) { return v.watch(ctx, e, &answered), nil }
}

func (s *site) generator(base string, paths, headers []string, round int) (generator, error) {
	if !s.http2 {
		return wrkLoad{url: base, header: strings.Join(headers, "\n"), paths: paths}.generator(s.field, round)
	}
	urls, err := s.field.writeShared("urls", base+strings.Join(paths, "\n")+"\n") // later lines take the host of the first
	if err != nil {
		return generator{}, err
	}
	return h2load(s.field, 1, siteStreams, headers, "-i", urls)
}

// draw returns the paths for a browser in a round, which are the same for all sides.
func (v *visit) draw(browser, round int) []string {
	key := [2]int{browser, round}
	if v.drawn[key] != nil {
		return v.drawn[key]
	}
	random := rand.New(rand.NewPCG(uint64(browser), uint64(round)))
	paths := make([]string, int(siteMostRequests*v.duration.Seconds()/2))
	for i := range paths {
		switch x := random.Float64(); {
		case x < v.misses:
			paths[i] = v.folder + crawlName(v.site.names.scattered(1)[0])
		case x < v.misses+v.passes:
			paths[i] = passedPagePaths + crawlName(0)
		default:
			paths[i] = v.stored[random.IntN(len(v.stored))]
		}
	}
	v.drawn[key] = paths
	return paths
}

// watch fails a round in which the origin gets another share of the requests. After misses, it notes what the server has kept and written.
func (v *visit) watch(ctx context.Context, e *entrant, answered *[]string) verdict {
	o := e.front.origin
	if v.loggedIn {
		return workload{asks: asksAlways}.watchOrigin(o)
	} else if v.misses == 0 {
		return workload{}.watchOrigin(o)
	}
	const slack = 0.02
	calls, written := o.calls.Load(), writtenBy(e)
	return func(answers float64) (string, error) {
		asked := float64(o.calls.Load()-calls) / answers
		if want := v.misses + v.passes; asked < want-slack || asked > want*(1+slack)+slack+2*connections/answers {
			return "", fmt.Errorf("the origin got %s of the requests, but %s expected", percent(asked, 1), percent(want, 1))
		}
		if v.misses < 1 {
			return "", nil
		}
		each := (writtenBy(e) - written) / (asked * answers * float64(len(originBody(v.folder, crawlName(0)))))
		kept, err := e.keeps(ctx, *answered)
		return fmt.Sprintf("keeps %s, and writes %.1f bytes for each byte of the answers", percent(kept, 1), each), err
	}
}

// keeps returns the share of its latest misses that a server answers without the origin. It fails if
// that is less than half, because a miss that stores nothing is cheap.
func (e *entrant) keeps(ctx context.Context, missed []string) (float64, error) {
	const samples, stride = 50, 2
	var paths []string
	for i := len(missed) - 1; i >= 0 && len(paths) < samples; i -= stride {
		paths = append(paths, missed[i])
	}
	calls, err := e.read(ctx, paths, browserHits.lines())
	if err == nil && 2*calls > len(paths) {
		err = fmt.Errorf("%d of %d recent misses were not stored", calls, len(paths))
	}
	return 1 - float64(calls)/float64(len(paths)), err
}

// writtenBy returns the bytes that a server's processes have caused to be written to disk.
func writtenBy(e *entrant) (total float64) {
	for pid := range readClocks([]*entrant{e})[0] {
		io, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid)) // a process that has ended writes nothing
		_, rest, _ := strings.Cut(string(io), "\nwrite_bytes:")
		var own float64
		if _, err := fmt.Sscan(rest, &own); err == nil {
			total += own
		}
	}
	return total
}
