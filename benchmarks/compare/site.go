package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"
)

// siteTraffic is what two browsers ask of a web site whose pages have 30 KB. What neither passes nor is new, is a hit.
type siteTraffic struct {
	passes, misses float64 // shares of the requests
	http2          bool    // with TLS
}

var (
	siteMix    = siteTraffic{passes: 0.1, misses: 0.1}
	siteMisses = siteTraffic{misses: 1}
)

const (
	sitePages = 1000 // that are hits
	// siteAge is for how long the servers have the traffic before the first round. A young node has an empty
	// store, free memory, and a forecast that looks at far more of its requests.
	siteAge = time.Minute
	// siteRound has several garbage collections of a full memory, so that the two nodes agree.
	siteRound = 4 * time.Second
	// siteStreams are under way on a browser's one connection. Each further connection of h2load would repeat its URLs.
	siteStreams = 32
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

func (s siteTraffic) overHTTP2() siteTraffic {
	s.http2 = true
	return s
}

// browsers returns the headers of each.
func (s siteTraffic) browsers() [][]string {
	chrome := browserHits
	if s.http2 {
		chrome = chrome.overHTTP2(siteStreams)
	}
	other := chrome
	other.headers = firefox
	return [][]string{chrome.lines(), other.lines()}
}

func (s siteTraffic) job() profileJob {
	return profileJob{profile: "site", keys: `, rules: [{path: "` + passedPath + `*", pass: true}]`,
		nginxHTTP: pageBuffers + browserHits.nginxHTTP, nginxLocation: browserHits.nginxLocation, http2: s.http2, enter: s.enter}
}

func (s siteTraffic) against(peers ...starter) contest {
	return contest{ours: s.job().startNode, peers: peers, lasting: true, age: siteAge, shortest: siteRound, longest: siteAge / 4}
}

func (s siteTraffic) againstNginx() contest {
	nginx := s.job().startNginx
	if s.http2 { // sendfile is of no use with TLS
		return s.against(nginx(nginxPlain), nginx(nginxReopening))
	}
	return s.against(nginx(nginxSendfile), nginx(nginxSendingOnce))
}

// pageBuffers let nginx read and write a page at once.
const pageBuffers = "proxy_buffer_size 32k; proxy_buffers 8 32k; proxy_temp_file_write_size 64k;"

// siteVCL does the job of the profile site for these requests.
const siteVCL = `if (req.url ~ "^` + passedPath + `" || req.http.Authorization ||
		(req.http.Cookie && req.http.Cookie !~ "^(?:(?:_ga|_ga_\w+|_fbp|_gid)=[^;]*+(?:; )?)*+$")) { return (pass); }`

func (s siteTraffic) startVarnish(ctx context.Context, b *bench) (*entrant, error) {
	o, c, err := b.originAndCertificate()
	if err != nil {
		return nil, err
	}
	server, address, err := b.startVarnish(ctx, o.address, siteVCL)
	if err != nil {
		return nil, err
	}
	return s.enter(b, &entrant{name: "Varnish", server: server}, address, c, o)
}

// enter gives a server a load for each browser, and lets it store the pages.
func (s siteTraffic) enter(b *bench, e *entrant, address string, c certificate, o *quickOrigin) (*entrant, error) {
	base := "http://" + address
	if s.http2 {
		base = "https://" + address
	}
	var loads []func(int) (generator, error)
	for browser, lines := range s.browsers() {
		loads = append(loads, func(round int) (generator, error) {
			paths := s.draw(browser, round, b.duration)
			if !s.http2 {
				return wrkLoad{url: base, header: strings.Join(lines, "\n"), paths: paths}.generator(b, round)
			}
			urls, err := b.writeNew("urls", base+strings.Join(paths, "\n"+base)+"\n")
			if err != nil {
				return generator{}, err
			}
			return h2load(b, 1, siteStreams, lines, "-i", urls)
		})
	}
	e.load, e.otherLoads = loads[0], loads[1:]
	e.watch = func() (verdict, error) { return s.watch(e, o) }
	return e, s.fill(base, c, o)
}

// draw returns the paths for a browser in a round, which are the same for all sides. Round 0 lets the servers age.
func (s siteTraffic) draw(browser, round int, duration time.Duration) (paths []string) {
	const most, newPages = 40_000, 400_000 // requests a second; the new pages of a browser in any round
	if round == 0 {
		duration = siteAge / 4
	}
	random := rand.New(rand.NewPCG(uint64(browser), uint64(round)))
	fresh := unseen(0, 2*round+browser, newPages)
	for range int(most * duration.Seconds() / 2) {
		switch x := random.Float64(); {
		case x < s.misses:
			paths, fresh = append(paths, pagePaths+crawlName(max(fresh[0], sitePages))), fresh[1:]
		case x < s.misses+s.passes:
			paths = append(paths, passedPagePaths+crawlName(0))
		default:
			paths = append(paths, pagePaths+crawlName(random.IntN(sitePages)))
		}
	}
	return paths
}

// fill has each browser fetch half of the pages, and checks that a user's request passes.
func (s siteTraffic) fill(base string, c certificate, o *quickOrigin) error {
	client := &http.Client{Timeout: local.Timeout, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: c.pool}}}
	defer client.CloseIdleConnections()
	s.http2 = false
	browsers := s.browsers()
	for i := range sitePages + 1 {
		name, lines, before := crawlName(i%sitePages), browsers[i%len(browsers)], o.calls.Load()
		if i == sitePages {
			lines = append(slices.Clip(lines), browserHits.otherUser)
		}
		switch body, err := getWithHeaders(client, base+pagePaths+name, lines); {
		case err != nil:
			return err
		case !bytes.Equal(body, originBody(pagePaths, name)) || o.calls.Load() == before:
			return fmt.Errorf("%s with %q: not the origin's answer: %.200q", name, lines[len(lines)-1], body)
		}
	}
	return nil
}

// watch fails a round in which the origin gets another share of the requests, and notes what the server writes.
func (s siteTraffic) watch(e *entrant, o *quickOrigin) (verdict, error) {
	const slack = 0.02
	calls, written := o.calls.Load(), writtenBy(e)
	return func(answers float64) (string, error) {
		asked := float64(o.calls.Load()-calls) / answers
		if want := s.misses + s.passes; asked < want-slack || asked > want*(1+slack)+slack+2*connections/answers {
			return "", fmt.Errorf("the origin got %s of the requests, but %s expected", percent(asked, 1), percent(want, 1))
		}
		if s.misses < 1 {
			return "", nil
		}
		return fmt.Sprintf("writes %.1f bytes for each byte of the pages", (writtenBy(e)-written)/(asked*answers*pageSize)), nil
	}, nil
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
