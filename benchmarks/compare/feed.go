package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

const (
	feedChanges = 200
	feedNodes   = 3
	floodRate   = 20_000 // messages a second
	floodFor    = 10 * time.Second
)

// marks is a registry that gives each service a mark.
type marks struct {
	mu sync.Mutex // protects of
	of map[string]string
}

func (m *marks) set(name, mark string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.of[name] = mark
}

func (m *marks) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := r.URL.Path[1:]
	m.mu.Lock()
	mark, ok := m.of[name]
	m.mu.Unlock()
	if !ok {
		mark = "start"
	}
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"name":%q,"instances":[{"address":"10.0.0.1","port":80,"metadata":{"mark":%q}}]}`, name, mark)
}

// A told cluster hears of the changes in a registry by a topic only.
type told struct {
	marks *marks
	nodes []*node
	topic jetstream.JetStream
}

const toldNode = `feeds: [{name: changes, type: nats, address: %q, stream: CHANGES, subject: "changes.>", registry: told}]
gossip: {peer_listen: "127.0.0.1:%s", join: ["127.0.0.1:%s", "127.0.0.1:%s", "127.0.0.1:%s"]}`

// startTold starts a real NATS server and a cluster that follows a stream there.
func (b *bench) startTold(ctx context.Context, label string) (*told, error) {
	t := &told{marks: &marks{of: map[string]string{}}}
	server := httptest.NewServer(t.marks)
	b.stops = append(b.stops, func() error { server.Close(); return nil })
	address, err := b.startNATS(ctx, label)
	if err != nil {
		return nil, err
	}
	conn, err := nats.Connect(address)
	if err != nil {
		return nil, err
	}
	b.stops = append(b.stops, func() error { conn.Close(); return nil })
	if t.topic, err = jetstream.New(conn, jetstream.WithPublishAsyncMaxPending(floodRate)); err != nil {
		return nil, err
	}
	if _, err := t.topic.CreateStream(ctx, jetstream.StreamConfig{Name: "CHANGES", Subjects: []string{"changes.>"}}); err != nil {
		return nil, err
	}
	ports, err := registrytest.FreePorts(feedNodes)
	if err != nil {
		return nil, err
	}
	for i := range feedNodes {
		n, err := b.startNode(ctx, fmt.Sprintf("%s-%d", label, i+1), fmt.Sprintf("  - {name: told, type: httpjson, address: %q, path: \"/{name}\", ttl: 1h, rate: 0}\n", server.URL),
			fmt.Sprintf(toldNode, address, ports[i], ports[0], ports[1], ports[2]))
		if err != nil {
			return nil, err
		}
		t.nodes = append(t.nodes, n)
	}
	ctx, cancel := context.WithTimeout(ctx, settleLimit)
	defer cancel()
	return t, poll(ctx, func() error {
		_, err := t.changes()
		return err
	})
}

// changes returns how many changes the nodes have applied. It fails unless one of
// them follows the feed, and all are synced.
func (t *told) changes() (n uint64, err error) {
	err = errors.New("no node follows the feed")
	for _, node := range t.nodes {
		body, _, failed := get(node.admin + "/v1/status")
		if failed != nil {
			return 0, failed
		}
		var status registry.NodeStatus
		if failed := json.Unmarshal(body, &status); failed != nil {
			return 0, failed
		}
		if !status.Synced {
			return 0, errors.New("a node is not synced")
		}
		for _, f := range status.Feeds {
			n += f.Changes
			if f.State == "following" {
				err = nil
			}
		}
	}
	return n, err
}

// startNATS runs a server that scripts/install/nats has installed.
func (b *bench) startNATS(ctx context.Context, label string) (address string, err error) {
	program, err := testkit.Find("nats", "nats-server")
	if err != nil {
		return "", missing("NATS", "scripts/install/nats installs it")
	}
	ports, err := registrytest.FreePorts(1)
	if err != nil {
		return "", err
	}
	address = "nats://127.0.0.1:" + ports[0]
	ready := func() error {
		conn, err := nats.Connect(address)
		if err == nil {
			conn.Close()
		}
		return err
	}
	_, err = b.start(ctx, ready, program, "-a", "127.0.0.1", "-p", ports[0], "-js", "-sd", filepath.Join(b.dir, label+"-nats"))
	return address, err
}

// natsChange changes a service, tells the topic, and waits for the event on a watch
// of each node.
func natsChange(ctx context.Context, b *bench) (result, error) {
	t, err := b.startTold(ctx, "told")
	if err != nil {
		return result{}, err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var names []string
	for i := range changedServices {
		names = append(names, fmt.Sprintf("service-%d", i))
	}
	var seen []<-chan sighting
	for _, n := range t.nodes {
		list, err := follow(ctx, n, names, "mark")
		if err != nil {
			return result{}, err
		}
		seen = append(seen, list)
	}
	var took []float64
	for i := range feedChanges {
		mark := sighting{names[i%len(names)], fmt.Sprint(i)}
		t.marks.set(mark.name, mark.mark)
		began := time.Now()
		if _, err := t.topic.Publish(ctx, "changes."+mark.name, nil); err != nil {
			return result{}, err
		}
		for node, list := range seen {
			if err := await(ctx, list, mark); err != nil {
				return result{}, fmt.Errorf("change %d at node %d: %w", i, node+1, err)
			}
		}
		took = append(took, float64(time.Since(began))/float64(time.Millisecond))
		<-time.After(10 * time.Millisecond)
	}
	q := quantiles(took, 0.5, 0.99, 1)
	b.progress("  %d changes: median %.1f ms, 99%% %.1f ms, worst %.1f ms", feedChanges, q[0], q[1], q[2])
	return result{value: q[1], quartile: [2]float64{q[1], q[1]},
		note: fmt.Sprintf("%d messages about %d services, median %.1f ms, worst %.1f ms; the publication is part of it", feedChanges, len(names), q[0], q[2])}, nil
}

// natsBehind publishes messages at a steady rate, and measures how long after the
// last one the nodes have applied all of them.
func natsBehind(ctx context.Context, b *bench) (result, error) {
	t, err := b.startTold(ctx, "flooded")
	if err != nil {
		return result{}, err
	}
	body := []byte(strings.Repeat("x", 200))
	began, sent := time.Now(), 0
	for passed := time.Duration(0); passed < floodFor; passed = time.Since(began) {
		for due := int(passed.Seconds() * floodRate); sent < due; sent++ {
			if _, err := t.topic.PublishAsync(fmt.Sprintf("changes.service-%d", sent%10_000), body); err != nil {
				return result{}, err
			}
		}
		<-time.After(time.Millisecond)
	}
	select {
	case <-t.topic.PublishAsyncComplete():
	case <-ctx.Done():
		return result{}, ctx.Err()
	}
	rate, end := float64(sent)/time.Since(began).Seconds(), time.Now()
	err = poll(ctx, func() error {
		n, err := t.changes()
		if err == nil && n < uint64(sent) {
			err = fmt.Errorf("%d of %d messages are applied", n, sent)
		}
		return err
	})
	if err != nil {
		return result{}, err
	}
	behind := time.Since(end).Seconds()
	b.progress("  %d messages, %.0f a second; all applied %.2f s after the last", sent, rate, behind)
	return result{value: behind, quartile: [2]float64{behind, behind}, note: fmt.Sprintf("%.0f messages a second for %s", rate, floodFor)}, nil
}
