package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	polledServices = 20_000
	pollsARound    = 3
	pollsApart     = 0.10 // a round has so few polls that one garbage collection more or less shows
)

// pollingScript is the README's adapter.
const pollingScript = `/* edgecache {name: apps, kind: adapter} */
export async function poll() {
  const response = await fetch(config.url);
  if (!response.ok) throw new Error("status " + response.status);
  return (await response.json()).map(({ app, hosts }) => ({ name: app, instances: hosts.map(({ ip, port, dc }) => ({ address: ip, port, zone: dc })) }));
}`

// largePolls compares a script with the type httpjson, which reads the same list. An answer is a poll in which one service has changed.
func largePolls() contest {
	scripted := polling("edgecache", func(b *bench, url string) (string, error) {
		path, err := b.write("apps.js", pollingScript)
		return fmt.Sprintf("type: wasm, plugin: %q, config: {url: %q}, allow: [%q]", path, url+"/apps", url), err
	})
	builtIn := polling("httpjson", func(_ *bench, url string) (string, error) {
		return fmt.Sprintf("type: httpjson, address: %q, list: /apps, item_name: /app, instances: /hosts, fields: {address: /ip, port: /port, zone: /dc}", url), nil
	})
	return contest{ours: scripted, peers: []starter{builtIn}, lasting: true, memory: true, play: pollEach, tolerance: pollsApart}
}

// polling starts a node whose registry has the given keys.
func polling(side string, keys func(b *bench, url string) (string, error)) starter {
	return func(ctx context.Context, b *bench) (*entrant, error) {
		list := &heldList{polls: make(chan chan struct{})}
		list.port.Store(1)
		server := httptest.NewServer(list)
		b.stops = append(b.stops, func() error { server.Close(); return nil })
		own, err := keys(b, server.URL)
		if err != nil {
			return nil, err
		}
		n, err := b.startNode(ctx, "polling", fmt.Sprintf("  - {name: apps, %s, poll: 300ms, timeout: 60s, ttl: 1h}\n", own))
		if err != nil {
			return nil, err
		}
		e := &entrant{name: side, server: n.process, node: n, list: list}
		e.watch = func() (verdict, error) {
			return func(float64) (string, error) { return "", list.check(n) }, nil
		}
		if err := n.await(ctx, func() error { return list.check(n) }); err != nil {
			return nil, err
		}
		list.holds.Store(true)
		return e, list.awaitPoll(ctx)
	}
}

// pollEach lets the nodes take turns of one poll. A node pays for all that it does until it asks for the next one.
func pollEach(ctx context.Context, entrants []*entrant) ([]share, error) {
	shares := make([]share, len(entrants))
	for range pollsARound {
		for _, i := range rand.Perm(len(entrants)) {
			e, alone := entrants[i], entrants[i:i+1]
			began := readClocks(alone)[0]
			e.list.port.Add(1)
			close(e.list.waiting)
			if err := e.list.awaitPoll(ctx); err != nil {
				return nil, fmt.Errorf("%s: %w", e.name, err)
			}
			shares[i].cpu += readClocks(alone)[0].since(began, e.server.cores)
			shares[i].answers++
		}
	}
	return shares, nil
}

// A heldList is a registry that answers each poll only in the node's turn.
type heldList struct {
	port    atomic.Int64 // of the first service, which tells the polls apart
	holds   atomic.Bool
	polls   chan chan struct{} // each waits until its channel is closed
	waiting chan struct{}
}

var otherApps = sync.OnceValue(func() string {
	var apps strings.Builder
	for app := 1; app < polledServices; app++ {
		fmt.Fprintf(&apps, `,{"app":"app-%d","hosts":[`, app)
		for i := range 3 {
			fmt.Fprintf(&apps, `{"ip":"10.%d.%d.%d","port":8080,"dc":"zone-%d"}%c`, app>>8, app&255, i+1, i, ",,]"[i])
		}
		apps.WriteString("}")
	}
	return apps.String() + "]"
})

func (l *heldList) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if turn := make(chan struct{}); l.holds.Load() {
		select {
		case l.polls <- turn:
		case <-r.Context().Done():
		}
		select {
		case <-turn:
		case <-r.Context().Done():
			return
		}
	}
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `[{"app":"app-0","hosts":[{"ip":"10.0.0.1","port":%d,"dc":"zone-0"}]}`, l.port.Load())
	_, _ = io.WriteString(w, otherApps()) // the check notices a poll that has failed
}

func (l *heldList) awaitPoll(ctx context.Context) error {
	select {
	case l.waiting = <-l.polls:
		return nil
	case <-time.After(startLimit):
		return fmt.Errorf("no poll within %s", startLimit)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// check fails unless the node has the last change.
func (l *heldList) check(n *node) error {
	body, _, err := get(n.service("app-0") + "?view=addresses")
	if want := fmt.Sprintf("10.0.0.1:%d\n", l.port.Load()); err == nil && string(body) != want {
		err = fmt.Errorf("app-0 is %q; %q expected", body, want)
	}
	return err
}
