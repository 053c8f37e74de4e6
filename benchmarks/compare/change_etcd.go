package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/registrytest"
)

const (
	etcdChanges = 200
	etcdNodes   = 3
)

const etcdRegistry = `  - {name: etcd, type: etcd, address: [%q], layout: go-micro}
`

// etcdChange writes to a real etcd and waits until every node of a cluster has
// sent the event to a client. Only one of the nodes watches etcd. The write is
// part of the time.
func etcdChange(ctx context.Context, b *bench) (result, error) {
	etcd, err := b.startEtcd(ctx)
	if err != nil {
		return result{}, err
	}
	var names []string
	for i := range changedServices {
		names = append(names, fmt.Sprintf("service-%d", i))
		if err := announce(ctx, etcd, names[i], "start"); err != nil {
			return result{}, err
		}
	}
	all, err := b.startCluster(ctx, "etcd", fmt.Sprintf(etcdRegistry, etcd), etcdNodes)
	if err != nil {
		return result{}, err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var seen []<-chan sighting
	for _, n := range all {
		for _, name := range names {
			if _, err := n.hits(ctx, n.service(name)); err != nil {
				return result{}, err
			}
		}
		events, err := follow(ctx, n, names, "mark")
		if err != nil {
			return result{}, err
		}
		seen = append(seen, events)
	}
	var took []float64
	for i := range etcdChanges {
		mark := sighting{names[i%len(names)], fmt.Sprint(i)}
		began := time.Now()
		if err := announce(ctx, etcd, mark.name, mark.mark); err != nil {
			return result{}, err
		}
		for n, events := range seen {
			if err := await(ctx, events, mark); err != nil {
				return result{}, fmt.Errorf("change %d on node %d: %w", i, n, err)
			}
		}
		took = append(took, float64(time.Since(began))/float64(time.Millisecond))
	}
	q := quantiles(took, 0.5, 0.99, 1)
	b.progress("  %d changes: median %.1f ms, 99%% %.1f ms, worst %.1f ms", etcdChanges, q[0], q[1], q[2])
	return result{value: q[1], quartile: [2]float64{q[1], q[1]},
		note: fmt.Sprintf("%d changes of %d services, median %.1f ms, worst %.1f ms; the write to etcd is part of it", etcdChanges, len(names), q[0], q[2])}, nil
}

// startEtcd runs a member without peers, and returns its URL.
func (b *bench) startEtcd(ctx context.Context) (string, error) {
	program, err := testkit.Find("etcd", "usr/bin/etcd")
	if err != nil {
		return "", missing("etcd", "scripts/install/etcd installs it")
	}
	ports, err := registrytest.FreePorts(2)
	if err != nil {
		return "", err
	}
	client, peer := "http://127.0.0.1:"+ports[0], "http://127.0.0.1:"+ports[1]
	leads := func() error { return announce(ctx, client, "first", "start") }
	_, err = b.start(ctx, leads, program, "--data-dir", filepath.Join(b.dir, "etcd-data"), "--listen-client-urls", client,
		"--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default="+peer)
	return client, err
}

// announce puts a service into etcd as go-micro does, with a mark in its
// metadata.
func announce(ctx context.Context, etcd, name, mark string) error {
	value := fmt.Sprintf(`{"name":%[1]q,"version":"1","nodes":[{"id":"%[1]s-1","address":"10.0.0.1:8080","metadata":{"mark":%[2]q}}]}`, name, mark)
	body, err := json.Marshal(map[string][]byte{"key": []byte("/micro/registry/" + name + "/" + name + "-1"), "value": []byte(value)})
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, etcd+"/v3/kv/put", bytes.NewReader(body))
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("etcd: status %d", resp.StatusCode)
	}
	return errors.Join(err, resp.Body.Close())
}
