//go:build linux

package promises_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/testkit"
)

// privateName is the path at which each response is different, and private.
const privateName = "n0private"

// openMirrored starts an API that says nothing about caching, except at privateName.
// The mirror has the credential, so that its clients need tokens.
func openMirrored(r *run) *server {
	dir := r.t.TempDir()
	var serial atomic.Int64
	return serve(r, func(req *http.Request, addresses map[string]string) any {
		if path.Base(req.URL.Path) == privateName {
			return private(fmt.Sprint("response ", serial.Add(1)))
		}
		if file := path.Base(req.URL.Path); strings.HasPrefix(file, contentPrefix) {
			return privateContent(addresses[file])
		}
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
	rules := []object{{"path": "*", "ttl": n.ttl.String()}}
	if n.run.driver.content && !n.old {
		rules = append([]object{{"path": "/" + contentPrefix + "*", "ttl": "0s", "content": "file"}}, rules...)
	}
	return with(entry, object{"name": "r", "type": "http", "address": fmt.Sprint(entry["address"], "/", n.colour), "listen": n.mirror,
		"timeout": "2s", "rate": 0, "rules": rules})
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

// askPrivate has two clients ask each mirror together for a private response, whose rule
// has a TTL. No response may come twice in a case. It returns the number of responses.
func (r *run) askPrivate() int {
	before := len(r.private)
	var clients sync.WaitGroup
	for _, n := range r.judged(nil) {
		for _, token := range []string{readerToken, childToken} {
			clients.Go(func() {
				// A mirror lets a URL pass for a while once it was private, so keepPrivate takes new ones.
				res, err := r.send(r.ctx, http.MethodGet, fmt.Sprintf("http://%s/%s?v=%d", n.mirror, privateName, r.privateURLs), token, nil)
				if err != nil {
					return // a leaf has no way to the origin, and in an outage nobody has
				}
				var first string
				r.record(func() { first, r.private[string(res.body)] = r.private[string(res.body)], n.name })
				if first != "" {
					r.violate(discreet, "%s gives a client the private %s, which %s has given to another", n.name, res.body, first)
				}
			})
		}
	}
	clients.Wait()
	return len(r.private) - before
}

// keepPrivate asks for a new private URL while the origin works, and then once more.
func (r *run) keepPrivate() {
	r.privateURLs++
	for range 2 {
		r.await(served, "a client gets a private response", func() error {
			if r.askPrivate() == 0 {
				return errors.New("no mirror gives one")
			}
			return nil
		})
	}
}
