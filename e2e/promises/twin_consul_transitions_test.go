//go:build linux

package promises_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// A lastWrite makes the answer to a write the last thing that Consul sends. If a watch could
// report the change, it would hide what a node makes of the write itself.
type lastWrite struct{ armed, passed atomic.Bool }

func (l *lastWrite) tap(client, server io.Writer) (toClient, toServer io.Writer) {
	var writing atomic.Bool
	toClient = relay.WriterFunc(func(p []byte) (int, error) {
		if l.passed.Load() && !writing.Load() {
			return 0, net.ErrClosed
		}
		return client.Write(p)
	})
	return toClient, relay.WriterFunc(func(p []byte) (int, error) {
		if bytes.HasPrefix(p, []byte("GET /")) {
			writing.Store(false)
		} else if l.armed.Load() {
			writing.Store(true)
			l.passed.Store(true)
		}
		return server.Write(p)
	})
}

// playConsulTransitions lets Consul die directly after each kind of write.
func playConsulTransitions(r *twinRun) {
	h := newConsulTwin(r)
	var last lastWrite
	h.front.Tap(last.tap)
	h.startProxies(h.front)
	h.writeWithConditions(keyPath(twinKV[0]))

	type transition struct {
		write twinRequest
		shows string // a read whose answer the write changes
	}
	key, i := keyPath(twinKV[0]), h.instances[0]
	i.registered = true
	for _, c := range rounds(r, []transition{
		{twinRequest{method: http.MethodDelete, target: key}, key},
		{twinRequest{method: http.MethodPut, target: key, body: "replaced"}, "/v1/kv/app/?recurse"},
		{twinRequest{method: http.MethodDelete, target: "/v1/kv/app/db/?recurse"}, keyPath(twinKV[1])},
		{deregistration(object{"Node": i.machine, "ServiceID": i.id()}), "/v1/health/service/" + i.service},
	}) {
		r.step("Consul dies directly after %s", c.write)
		last.armed.Store(true)
		h.write(pick(r.random, r.members()...), c.write)
		h.fault = "dead"
		h.front.Set(relay.Dead)
		h.readAtMembers(c.shows)

		r.step("Consul recovers")
		last.armed.Store(false)
		last.passed.Store(false)
		h.fill()
		h.fault = ""
		h.front.Set(relay.Open)
		h.survey()
	}
	r.step("the run ends")
}

func (h *consulTwin) readAtMembers(target string) {
	together(h.members(), func(n *node) { h.read(n, twinRequest{method: http.MethodGet, target: target}) })
}

// writeWithConditions uses the index that a node gives for two writes, of which Consul must take only the first.
func (h *consulTwin) writeWithConditions(key string) {
	n := pick(h.random, h.members()...)
	var pairs []struct{ ModifyIndex uint64 }
	h.await(recovers, "the node has the key", func() error {
		return json.Unmarshal([]byte(h.indexAt(watch{n, key}, "").body), &pairs)
	})
	for _, taken := range []string{"true", "false"} {
		q := twinRequest{method: http.MethodPut, target: fmt.Sprint(key, "?cas=", pairs[0].ModifyIndex), body: word(h.random)}
		h.step("a client writes with a condition: %s", q)
		h.compare(func() twinPair {
			return twinPair{operation: q.String(), node: n, direct: valueOf(taken), got: h.ask(q, n.data, n.token, false), once: true}
		})
		h.informed = h.members()
		h.survey()
	}
}
