//go:build linux

package promises_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/testkit"
)

// pace is the pause between two reads of a node, and between two writes.
const pace = 500 * time.Millisecond

// A response is what a server has answered. The status is 0 if it has not.
type response struct {
	span
	status int
	header http.Header
	body   []byte
}

// send returns an error for a status other than 2xx too, and always a response.
func (r *run) send(ctx context.Context, method, url, token string, body any) (*response, error) {
	res := &response{span: span{from: now()}}
	var content io.Reader
	if body != nil {
		content = strings.NewReader(text(body))
	}
	req, err := http.NewRequestWithContext(ctx, method, url, content)
	if err != nil {
		return res, err
	}
	req.Header.Set("Content-Type", "application/json")
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	got, err := r.client.Do(req)
	if err != nil {
		return res, err
	}
	defer got.Body.Close()
	if res.body, err = io.ReadAll(got.Body); err != nil {
		return res, err
	}
	res.to, res.status, res.header = now(), got.StatusCode, got.Header
	r.inspect(method+" "+url, res.body, token != "")
	for _, values := range res.header {
		r.inspect("a header of "+url, []byte(values[0]), token != "")
	}
	if res.status/100 != 2 {
		return res, fmt.Errorf("%s: status %d: %.400s", req.URL.Path, res.status, res.body)
	}
	return res, nil
}

// decode reads the body, unless the request has ended with an error.
func (res *response) decode(err error, into any) error {
	if err != nil || into == nil {
		return err
	}
	return json.Unmarshal(res.body, into)
}

// call sends a request that needs no token.
func (r *run) call(method, url string, body, into any) error {
	ctx, cancel := context.WithTimeout(r.ctx, testkit.Patience)
	defer cancel()
	res, err := r.send(ctx, method, url, "", body)
	return res.decode(err, into)
}

// ask sends a request to the data port.
func (n *node) ask(method, path, token string, body any) (*response, error) {
	ctx, cancel := context.WithTimeout(n.ctx, 3*testkit.Patience)
	defer cancel()
	return n.run.send(ctx, method, "http://"+n.data+path, token, body)
}

func (n *node) get(path string) (*response, error) {
	return n.ask(http.MethodGet, path, n.token, nil)
}

// leak returns what an output must not have, or "". A limited reader may not know
// of the hidden name.
func leak(output []byte, limited bool) string {
	forbidden := []string{planted}
	if limited {
		forbidden = append(forbidden, hiddenName)
		for _, k := range stamped {
			if k.name == hiddenName {
				forbidden = append(forbidden, stamp{k, 1}.address())
			}
		}
	}
	for _, word := range forbidden {
		if i := bytes.Index(output, []byte(word)); i >= 0 {
			return string(output[max(0, i-100):min(len(output), i+100)])
		}
	}
	return ""
}

// inspect holds an output to demand 6.
func (r *run) inspect(where string, output []byte, limited bool) {
	if found := leak(output, limited); found != "" {
		r.violate(discreet, "%s has %q", where, found)
	}
}

// versioned reports whether the history judges the answers for a name. DNS makes a
// node ask for an odd name in lower case too.
func versioned(name string) bool {
	return name != badName && !slices.ContainsFunc(oddNames, func(odd string) bool { return strings.EqualFold(odd, name) })
}

// heard puts answers into the history.
func (n *node) heard(protocol string, answers ...answer) {
	n.run.record(func() {
		for _, a := range answers {
			if a.node, a.protocol = n.name, protocol; !n.old && !n.visits() && versioned(a.asked.name) {
				n.run.answers = append(n.run.answers, a)
			}
		}
	})
}

// protocols returns those in which the node is read. A release only needs to be
// asked for the names, as any node in use is. The large answers of the shape small
// would take a whole processor in all protocols.
func (n *node) protocols() []*protocol {
	d := n.run.driver
	all := slices.DeleteFunc(slices.Clone(protocols), func(p *protocol) bool { return !p.serves(d.kind) || d.unlisted && (p.lists || p.face == "prometheus") })
	if n.old || n.run.shape == small {
		return all[:1]
	}
	return all
}

// repeat works in the background, with a pause after each step, until the node's
// readers end.
func (n *node) repeat(work func(step int)) {
	n.run.readers.Go(func() {
		for step := 0; n.ctx.Err() == nil; step++ {
			work(step)
			_ = retry.Sleep(n.ctx, pace) // the loop sees the end
		}
	})
}

// read starts the node's readers, which run until the case ends. At each step they
// ask for all names at once, and in one more protocol.
func (n *node) read() {
	r, all := n.run, n.protocols()
	n.follow()
	n.repeat(func(int) { r.timed(func() { _ = n.manage(http.MethodGet, "/healthz", nil, nil) }) }) // the node may be down
	n.repeat(func(step int) {
		answers, _ := all[0].read(n, names) // a failure breaks no demand by itself
		n.heard(all[0].name, answers...)
		if p := all[step%len(all)]; p != all[0] {
			answers, _ = p.read(n, names[step/len(all)%len(names):][:1])
			n.heard(p.name, answers...)
		}
	})
}

// follow opens the near cache and the streams. A stream that ends is opened again.
func (n *node) follow() {
	switch r := n.run; {
	case n.documents():
		r.closers = append(r.closers, openNear[string](n))
	case !r.driver.kind.Closed():
		r.closers = append(r.closers, openNear[client.Service](n))
	}
	for _, p := range n.protocols() {
		if p.follow != nil {
			n.repeat(func(int) {
				p.follow(n)
				n.mu.Lock()
				defer n.mu.Unlock()
				delete(n.views, p.name)
			})
		}
	}
}
