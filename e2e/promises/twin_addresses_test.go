//go:build linux

package promises_test

import (
	"fmt"
	"net/http"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// twoWays returns two relays to one server, which nodes take for two servers.
func (r *twinRun) twoWays(to string) []*relay.Relay {
	return []*relay.Relay{relay.Start(r.t, r.address(), to), relay.Start(r.t, r.address(), to)}
}

func urlsOf(ways []*relay.Relay) (urls []string) {
	for _, w := range ways {
		urls = append(urls, "http://"+w.Address)
	}
	return urls
}

// failInTurn always breaks the way that nodes have used last, while the other works. Once a
// read has found the other way, writes must take it too.
func (r *twinRun) failInTurn(ways []*relay.Relay, readAndWrite func()) {
	for i, f := range rounds(r, []originFault{{name: "dead", link: relay.Dead}, {name: "silent", link: relay.Hung}}) {
		r.step("address %d is %s", i%2+1, f.name)
		ways[i%2].Set(f.link)
		readAndWrite()
		ways[i%2].Set(relay.Open)
	}
	r.step("the run ends")
}

// playHTTPAddresses sees a write that is sent twice by the version in its response.
func playHTTPAddresses(r *twinRun) {
	h, stories := newHTTPTwin(r, promptResources, drawPromptResource)
	ways := r.twoWays(h.behind.front.Address)
	h.startMirrors(object{"address": urlsOf(ways)})
	together(stories, (*story).readPlainly)
	r.failInTurn(ways, func() {
		stories[0].change(0)
		h.recovering = true
		stories[0].readPlainly()
		h.recovering = false
		together(stories[1:], (*story).writeWithConditions)
	})
}

func playConsulAddresses(r *twinRun) {
	h := newConsulTwin(r)
	ways := r.twoWays(h.consul.HTTP)
	h.startProxies(ways...)
	r.failInTurn(ways, func() {
		n, key := r.nodes[0], keyPath(twinKV[0])
		r.await(recovers, "a lookup reaches Consul", func() error {
			q := twinRequest{method: http.MethodGet, target: "/v1/services/consul?max_age=0s"}
			if a := r.exchange(q, n.data, n.token, testkit.Patience); a.failed() || a.stale {
				return fmt.Errorf("it gets %s", a)
			}
			return nil
		})
		h.writeWithConditions(key)
	})
}
