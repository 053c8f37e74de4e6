//go:build linux

package promises_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
	"github.com/edgecache/edgecache/mirror"
)

// A sitePage is viewed once at one node. Then the origin gives it a status, which one visitor gets at another.
type sitePage struct {
	name, cookie string
	viewed, told *node
	status       int
	address      byte // the last one of the visitor's, less one
}

// lockedPage is what the origin says with status 200 of a page that it has locked.
const lockedPage = "permission denied to everybody"

// playSite demands that in an outage each node serves the pages that have stayed, as a stranger
// gets them, and none of which anybody was told that it has gone.
func playSite(r *twinRun) {
	var visited sync.Map // by the stranger
	var pages, queries, locked []sitePage
	var front atomic.Value
	startPrivateSite(r, &visited, &front)
	for _, viewed := range r.nodes {
		for _, told := range r.nodes {
			queries = append(queries, sitePage{fmt.Sprint("q?id=", len(queries)), "user=ann", viewed, told, http.StatusOK, 0})
			for _, path := range []string{"locked", "locked?id="} {
				locked = append(locked, sitePage{fmt.Sprint(path, len(locked)), "user=ann", viewed, told, http.StatusOK, 0})
			}
			for _, status := range []int{http.StatusOK, http.StatusNotFound, http.StatusForbidden} {
				for _, cookie := range []string{"", "user=ann"} {
					pages = append(pages, sitePage{fmt.Sprint("p", len(pages)), cookie, viewed, told, status, 0})
				}
			}
		}
	}
	var links strings.Builder
	for _, p := range slices.Concat(pages, locked) {
		fmt.Fprintf(&links, `<a href="/%s">`, p.name)
	}
	front.Store(links.String())
	expect := func(n *node, p sitePage, status int, body string) {
		r.await(served, "a visitor gets a page", func() error {
			if got, text := n.viewPage(p); got != status || text != body {
				return fmt.Errorf("%s answers %s with %d %.100q, not %d %q", n.name, p.name, got, text, status, body)
			}
			return nil
		})
	}
	for _, p := range pages {
		expect(p.viewed, p, http.StatusOK, "for "+p.cookie)
	}
	awaitStranger := func(pages []sitePage, state string) {
		r.await(served, "the stranger has fetched each page", func() error {
			for _, p := range pages {
				if got, _ := visited.Load(p.name); got != state {
					return fmt.Errorf("not %s, which was viewed at %s and %s", p.name, p.viewed.name, p.told.name)
				}
			}
			return nil
		})
	}
	awaitStranger(pages, "")
	r.step("URLs without a link get three addresses")
	for _, p := range queries {
		expect(p.viewed, p, http.StatusOK, "for "+p.cookie)
		expect(p.told, sitePage{name: p.name, address: 1}, http.StatusOK, "for ")
		expect(p.viewed, sitePage{name: p.name, address: 2}, http.StatusOK, "for ")
	}
	for _, p := range locked {
		expect(p.viewed, sitePage{name: p.name}, http.StatusOK, "for ")
		expect(p.viewed, p, http.StatusOK, "for "+p.cookie)
	}
	awaitStranger(locked, "")
	for _, p := range queries {
		if _, repeated := visited.Load(p.name); repeated {
			r.breach(discreet, "the stranger has repeated "+p.name+", to which no page links")
		}
	}
	r.step("the origin deletes some pages, and restricts others")
	for _, p := range locked {
		r.must(r.server.put(p.name, lockedPage))
		expect(p.told, p, http.StatusOK, lockedPage)
	}
	awaitStranger(locked, lockedPage)
	for _, p := range pages {
		if p.status != http.StatusOK {
			r.must(r.server.put(p.name, strconv.Itoa(p.status)))
			expect(p.told, p, p.status, "for "+p.cookie)
		}
	}
	r.rest(lasting) // a withdrawal travels as an invalidation, for which no visitor waits
	r.step("the origin is dead, and a member restarts")
	r.connect(relay.Dead)
	last := r.members()[len(r.members())-1]
	last.kill()
	last.start()
	r.awaitCluster()
	for _, n := range r.nodes {
		for _, p := range locked {
			expect(n, p, http.StatusOK, lockedPage)
		}
		for _, p := range pages {
			if p.status == http.StatusOK {
				expect(n, p, http.StatusOK, "for ")
			} else if got, _ := n.viewPage(p); got == http.StatusOK {
				r.breach(discreet, fmt.Sprintf("%s serves %s of %s, although %s has answered %q with %d", n.name, p.name, p.viewed.name, p.told.name, p.cookie, p.status))
			}
		}
	}
	r.repair()
}

// startPrivateSite starts an application that calls all pages private. The run's server has their statuses.
func startPrivateSite(r *twinRun, visited *sync.Map, front *atomic.Value) {
	r.server = serve(r.run, func(req *http.Request, statuses map[string]string) any {
		name := strings.TrimPrefix(req.URL.RequestURI(), "/")
		body := "for " + req.Header.Get("Cookie")
		if statuses[name] == lockedPage {
			body = lockedPage
		} else if name == "" {
			body, _ = front.Load().(string)
		}
		status, _ := strconv.Atoi(statuses[name])
		if req.Header.Get("X-Forwarded-For") == mirror.DefaultStrangerAddress {
			visited.Store(name, statuses[name])
		}
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/html")
			w.Header().Set("Cache-Control", "private")
			w.WriteHeader(max(status, http.StatusOK))
			fmt.Fprint(w, body)
		})
	}, nil)
	r.startNodes(func(n *node) object {
		site := object{"name": "r", "listen": n.mirror, "address": r.way(0).url()}
		if n.isLeaf() {
			return object{"mirrors": []object{site}}
		}
		return object{"registries": []object{with(site, object{"type": "http", "profile": "site"})}}
	})
	r.next()
}

// viewPage returns the status 0 if the node does not answer.
func (n *node) viewPage(p sitePage) (status int, body string) {
	ctx, cancel := context.WithTimeout(n.ctx, testkit.Patience)
	defer cancel()
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.mirror+"/"+p.name, nil) // the URL is valid
	if req.Host = "localhost"; p.cookie != "" {
		req.Header.Set("Cookie", p.cookie)
	}
	from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1+p.address)}}
	got, err := (&http.Transport{DialContext: from.DialContext, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return 0, err.Error()
	}
	defer got.Body.Close()
	text, _ := io.ReadAll(got.Body) // a part is not what the caller wants
	return got.StatusCode, string(text)
}
