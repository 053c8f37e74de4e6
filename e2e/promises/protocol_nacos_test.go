//go:build linux

package promises_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

// nacosAddress lends an address whose port plus 1000 is free too, until the case ends.
func (r *run) nacosAddress() string {
	l, port := r.lab, 0
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.pairs) >= 50 { // so a port rests before another case gets it
		port, l.pairs = l.pairs[0], l.pairs[1:]
	}
	if port == 0 || testkit.Unused(port) != nil || testkit.Unused(port+1000) != nil {
		var err error
		port, err = testkit.FreePortWith(1000)
		r.must(err)
	}
	r.t.Cleanup(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.pairs = append(l.pairs, port)
	})
	return fmt.Sprint("127.0.0.1:", port)
}

// askNacos sends one request on a connection of its own.
func (n *node) askNacos(kind string, request object) (span, []byte, error) {
	ctx, cancel := context.WithTimeout(n.ctx, 3*testkit.Patience)
	defer cancel()
	asked := now()
	c, err := nacostest.Dial(ctx, n.nacos, n.token, nil)
	if err != nil {
		return span{}, nil, err
	}
	defer c.Close()
	body, err := c.Ask(kind, request)
	n.run.inspect(n.name+"'s answer to a "+kind, body, true)
	return span{asked, now()}, body, err
}

// serviceIn returns what a message of Nacos says of a service. It has no age.
func (n *node) serviceIn(during span, name string, body []byte) (answer, error) {
	if bytes.Contains(body, []byte(`"hosts":[]`)) {
		return n.absent(during, name), nil
	}
	return n.answerIn(during, name, body)
}

func readNacos(n *node, name string) (answer, error) {
	during, body, err := n.askNacos("ServiceQueryRequest", object{"serviceName": name})
	if err != nil {
		return answer{}, err
	}
	return n.serviceIn(during, name, body)
}

func followNacos(n *node) {
	c, err := nacostest.Dial(n.ctx, n.nacos, n.token, nil)
	if err != nil {
		return
	}
	defer c.Close()
	body, err := c.Ask("SubscribeServiceRequest", object{"serviceName": n.followed, "subscribe": true})
	for err == nil {
		n.run.inspect(n.name+"'s push", body, true)
		if a, err := n.serviceIn(span{now(), now()}, n.followed, body); err == nil {
			a.claim = stale // a push may have waited in the stream
			n.told("nacos-push", a)
		}
		p, failed := c.Next()
		if err = failed; err == nil {
			body = p.Body
		}
	}
}

// readNacosAI reads an agent or an MCP server, whose name is in a field of the request.
func readNacosAI(kind, field string) func(*node, string) (answer, error) {
	return func(n *node, name string) (answer, error) {
		during, body, err := n.askNacos(kind, object{field: name})
		if r, ok := errors.AsType[*nacostest.Refusal](err); ok && r.ErrorCode == http.StatusNotFound {
			return n.absent(during, name), nil
		} else if err != nil {
			return answer{}, err
		}
		return n.answerIn(during, name, body)
	}
}
