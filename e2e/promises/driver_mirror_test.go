//go:build linux

package promises_test

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"

	"github.com/edgecache/edgecache/internal/testkit"
)

// openMirrored starts an API that says nothing about caching. The mirror has the
// credential, so that its clients need tokens.
func openMirrored(r *run) *server {
	dir := r.t.TempDir()
	return serve(r, func(req *http.Request, addresses map[string]string) any {
		if name := strings.Replace(req.URL.Path[1:], "-/", "-", 1); addresses[name] != "" { // a colour is a folder
			return record(name, addresses[name])
		}
		return nil
	}, func(w way) object {
		file := filepath.Join(dir, w.secret[len(w.secret)-1:])
		testkit.WriteFile(r.t, file, w.secret)
		return object{"address": w.url(), "token_file": file}
	})
}

// mirrorEntry returns the registry of a node that has a mirror.
func (n *node) mirrorEntry() object {
	entry := n.run.server.entry(n.run.way(n.way))
	return with(entry, object{"name": "r", "type": "http", "address": fmt.Sprint(entry["address"], "/", n.colour), "listen": n.mirror,
		"timeout": "2s", "rate": 0, "rules": []object{{"path": "*", "ttl": n.ttl.String()}}})
}

func readMirror(n *node, name string) (answer, error) {
	ctx, cancel := context.WithTimeout(n.ctx, 3*testkit.Patience)
	defer cancel()
	res, err := n.run.send(ctx, http.MethodGet, "http://"+n.mirror+"/"+name, n.token, nil)
	a := n.absent(res.span, name)
	if err == nil {
		a, err = n.answerIn(res.span, name, res.body)
	} else if res.status == http.StatusNotFound {
		err = nil
	}
	a.claim = claimOf(strings.Contains(res.header.Get("Cache-Status"), "ttl=-"))
	return res.aged(a), err
}

// mirrorHidden makes a mirror hold the name that readers must not see, and then asks
// for it as a reader. The refusal repeats that name, so it is not inspected.
func (n *node) mirrorHidden() {
	for _, token := range []string{childToken, readerToken} {
		req, err := http.NewRequestWithContext(n.ctx, http.MethodGet, "http://"+n.mirror+"/"+hiddenName, nil)
		n.run.must(err)
		req.Header.Set("Authorization", "Bearer "+token)
		res, err := n.run.client.Do(req)
		if err != nil {
			return // the node may not listen yet
		}
		_ = res.Body.Close() // the status tells enough
		if token == readerToken && res.StatusCode != http.StatusForbidden {
			n.run.violate(discreet, "%s answers a reader of %s with %s", n.name, hiddenName, res.Status)
		}
	}
}
