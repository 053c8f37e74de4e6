//go:build linux

package promises_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// contentPrefix begins the names of the files that the origin calls private, and a rule calls content.
const contentPrefix = "n0content"

// privateContent answers with a status, or for "" with the file.
func privateContent(status string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Cache-Control", "private")
		if code, err := strconv.Atoi(status); err == nil {
			w.WriteHeader(code)
		}
		_, _ = io.WriteString(w, "content") // the node may be gone
	}
}

// withdraw has the origin remove or refuse files of which each node has a last copy. Only one node hears of each.
// In the outage that follows, no node may serve these files, and all must serve the one that has stayed.
func (r *run) withdraw() {
	const stays = "200"
	withdrawals, nodes := []string{"403", "404", "410", "451"}, r.judged(nil)
	expect := func(n *node, file, want string) {
		r.await(served, fmt.Sprintf("%s answers %s for the file %s", n.name, want, file), func() error {
			if got := n.statusOfContent(file); strconv.Itoa(got) != want {
				return fmt.Errorf("status %d", got)
			}
			return nil
		})
	}
	for _, n := range nodes {
		for _, file := range append([]string{stays}, withdrawals...) {
			expect(n, file, stays)
		}
	}
	for i, status := range withdrawals {
		r.must(r.server.put(contentPrefix+status, status))
		expect(nodes[i*(len(nodes)-1)/(len(withdrawals)-1)], status, status) // from the first member to the last leaf
	}
	r.live(lasting) // a withdrawal travels as an invalidation, for which no client waits
	r.cut("dead", relay.Dead)
	for _, n := range nodes {
		expect(n, stays, stays)
		for _, status := range withdrawals {
			if n.statusOfContent(status) == http.StatusOK {
				r.violate(discreet, "%s serves in an outage a file that the origin has withdrawn with %s", n.name, status)
			}
		}
	}
	r.repair()
}

// statusOfContent returns 0 if the node does not answer.
func (n *node) statusOfContent(file string) int {
	ctx, cancel := context.WithTimeout(n.ctx, testkit.Patience)
	defer cancel()
	res, _ := n.run.send(ctx, http.MethodGet, "http://"+n.mirror+"/"+contentPrefix+file, n.token, nil) // the status tells enough
	return res.status
}
