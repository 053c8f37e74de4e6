package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/kubernetes/kubernetestest"
)

// The size of the cluster that a node loads, and the number of changes that a
// cluster of nodes is to see.
const (
	kubeServices  = 5000
	kubeInstances = 20 // of each service
	kubeChanges   = 200
	kubeNodes     = 3
	kubeWriters   = 16
)

const kubeRegistry = `  - {name: kubernetes, type: kubernetes, address: %q, token: %s, tls: {ca: %q}, warm: %s, documents: %t}
`

// startKubernetes starts a real API server, which runs until the bench is closed.
func (b *bench) startKubernetes() (*kubernetestest.Cluster, error) {
	return once(b, "kubernetes", func() (*kubernetestest.Cluster, error) {
		programs, err := testkit.Find("kubernetes")
		if err != nil {
			return nil, missing("the API server of Kubernetes", "run scripts/install/kubernetes")
		}
		c, err := kubernetestest.Open(programs)
		if err == nil {
			b.stops = append(b.stops, func() error { c.Close(); return nil })
		}
		return c, err
	})
}

func kubeName(i int) string { return fmt.Sprintf("service-%d", i) }

// pods returns an EndpointSlice as Kubernetes makes it. The mark is in each
// instance.
func pods(service, mark string, count int) kubernetestest.Object {
	type m = map[string]any
	endpoints := make([]m, count)
	for i := range endpoints {
		pod := fmt.Sprintf("%s-6d4cf56db6-%05d", service, i)
		endpoints[i] = m{"addresses": []string{fmt.Sprintf("10.%d.%d.%d", len(service), i/250, 1+i%250)}, "hostname": mark,
			"conditions": m{"ready": true, "serving": true, "terminating": false}, "nodeName": fmt.Sprintf("node-%d", i%7), "zone": fmt.Sprintf("eu-1%c", 'a'+i%3),
			"targetRef": m{"kind": "Pod", "namespace": "default", "name": pod, "uid": fmt.Sprintf("0c2ab1f4-6d3e-4b0e-9d51-%012d", i)}}
	}
	fields := m{"f:addressType": m{}, "f:endpoints": m{}, "f:ports": m{}, "f:metadata": m{"f:generateName": m{}, "f:labels": m{".": m{},
		"f:endpointslice.kubernetes.io/managed-by": m{}, "f:kubernetes.io/service-name": m{}}, "f:ownerReferences": m{".": m{}, `k:{"uid":"0c2ab1f4"}`: m{}}}}
	return kubernetestest.Object{"addressType": "IPv4", "endpoints": endpoints, "ports": []m{{"name": "http", "port": 8080, "protocol": "TCP"}},
		"metadata": m{"generateName": service + "-",
			"managedFields": []m{{"manager": "kube-controller-manager", "operation": "Update", "apiVersion": "discovery.k8s.io/v1",
				"time": "2026-12-01T10:00:00Z", "fieldsType": "FieldsV1", "fieldsV1": fields}},
			"labels":          m{"kubernetes.io/service-name": service, "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io"},
			"ownerReferences": []m{{"apiVersion": "v1", "kind": "Service", "name": service, "uid": "0c2ab1f4", "controller": true}}}}
}

// kubeService makes a service with its EndpointSlice. put is a method of a
// cluster.
func kubeService(put func(resource, namespace, name string, o kubernetestest.Object) error, i int, mark string, count int) error {
	name := kubeName(i)
	service := kubernetestest.Object{"spec": map[string]any{"clusterIP": "None", "ports": []any{map[string]any{"port": 80}}}}
	return errors.Join(put(kubernetestest.Services, "default", name, service), put(kubernetestest.Slices, "default", name, pods(name, mark, count)))
}

// kubernetesChange writes to a real API server, and measures from its answer until
// a watch on each node of a cluster has shown the change. Most of the time of the
// write itself is that of the API server and its store.
func kubernetesChange(ctx context.Context, b *bench) (result, error) {
	c, err := b.startKubernetes()
	if err != nil {
		return result{}, err
	}
	var names []string
	for i := range changedServices {
		if err := kubeService(c.Put, i, "start", 3); err != nil {
			return result{}, err
		}
		names = append(names, "default/"+kubeName(i))
	}
	nodes, err := b.startCluster(ctx, "kubernetes", fmt.Sprintf(kubeRegistry, c.Address(), kubernetestest.AdminToken, c.CA(), "watched", true), kubeNodes)
	if err != nil {
		return result{}, err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var seen []<-chan sighting
	for _, n := range nodes {
		s, err := follow(ctx, n, names, "hostname")
		if err != nil {
			return result{}, err
		}
		seen = append(seen, s)
	}
	var took, whole []float64
	for i := range kubeChanges {
		mark, at := fmt.Sprintf("mark-%d", i), i%len(names)
		began := time.Now()
		if err := c.Put(kubernetestest.Slices, "default", kubeName(at), pods(kubeName(at), mark, 3)); err != nil {
			return result{}, err
		}
		written := time.Now()
		for _, s := range seen {
			if err := await(ctx, s, sighting{names[at], mark}); err != nil {
				return result{}, fmt.Errorf("change %d: %w", i, err)
			}
		}
		took = append(took, float64(time.Since(written))/float64(time.Millisecond))
		whole = append(whole, float64(time.Since(began))/float64(time.Millisecond))
	}
	q, w := quantiles(took, 0.5, 0.99, 1), quantiles(whole, 0.5, 0.99)
	r := result{value: q[1], quartile: [2]float64{q[1], q[1]}, note: fmt.Sprintf("%d changes of %d services, median %.1f ms, worst %.1f ms; with the write, median %.1f ms, 99%% %.1f ms",
		len(took), len(names), q[0], q[2], w[0], w[1])}
	b.progress("  99%% %.1f ms; %s", q[1], r.note)
	return r, nil
}

// A kubeLoad is what it takes to load a whole cluster, with documents and without.
type kubeLoad struct {
	seconds, bytes [2]float64 // the bytes are of the heap, for each instance
}

// loadKubernetes starts nodes that load all services of a real API server.
func (b *bench) loadKubernetes(ctx context.Context) (kubeLoad, error) {
	return once(b, "kubernetes-load", func() (l kubeLoad, err error) {
		c, err := b.startKubernetes()
		if err != nil {
			return l, err
		}
		began := time.Now()
		err = together(kubeWriters, func(writer int) error {
			for i := writer; i < kubeServices; i += kubeWriters {
				if err := kubeService(c.Plant, i, "start", kubeInstances); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return l, firstOf(err)
		}
		b.progress("  %d services written in %s", kubeServices, time.Since(began).Round(time.Second))
		for i, documents := range []bool{true, false} {
			if l.seconds[i], l.bytes[i], err = b.loadOnce(ctx, c, documents); err != nil {
				return l, err
			}
			b.progress("  documents %t: %.1f s, %.0f bytes an instance", documents, l.seconds[i], l.bytes[i])
		}
		return l, nil
	})
}

// loadOnce returns how long a node takes from exec until it has all services, and
// its heap afterwards.
func (b *bench) loadOnce(ctx context.Context, c *kubernetestest.Cluster, documents bool) (seconds, perInstance float64, err error) {
	registries := fmt.Sprintf(kubeRegistry, c.Address(), kubernetestest.AdminToken, c.CA(), "all", documents)
	began := time.Now()
	n, err := b.startNode(ctx, fmt.Sprintf("load-%t", documents), registries, "cache: {memory: 2GiB}")
	if err != nil {
		return 0, 0, err
	}
	seconds = time.Since(began).Seconds()
	held, err := n.held()
	if err == nil && held < kubeServices {
		err = fmt.Errorf("the node is ready with %d entries, %d expected", held, kubeServices)
	}
	if err != nil {
		return 0, 0, err
	}
	heap, err := n.heap()
	return seconds, heap / (kubeServices * kubeInstances), errors.Join(err, n.stop())
}

// held returns how many entries the node has in memory.
func (n *node) held() (int, error) {
	body, _, err := get(n.admin + "/v1/status")
	if err != nil {
		return 0, err
	}
	var status registry.NodeStatus
	err = json.Unmarshal(body, &status)
	return status.Memory.Entries, err
}

// heap returns the bytes of the node's live objects.
func (n *node) heap() (float64, error) {
	var text []byte
	for range 2 { // the first run leaves objects of finalizers and pools
		var err error
		if text, _, err = get(n.admin + "/debug/pprof/heap?gc=1&debug=1"); err != nil {
			return 0, err
		}
	}
	_, rest, _ := bytes.Cut(text, []byte("# HeapAlloc = "))
	line, _, _ := bytes.Cut(rest, []byte("\n"))
	return strconv.ParseFloat(string(line), 64)
}

func kubernetesWarm(ctx context.Context, b *bench) (result, error) {
	l, err := b.loadKubernetes(ctx)
	return l.result(l.seconds), err
}

func kubernetesMemory(ctx context.Context, b *bench) (result, error) {
	l, err := b.loadKubernetes(ctx)
	return l.result(l.bytes), err
}

// result returns the greater of two values.
func (l *kubeLoad) result(of [2]float64) result {
	r := result{note: fmt.Sprintf("%d services of %d instances; with documents %.1f s and %.0f bytes, without %.1f s and %.0f bytes",
		kubeServices, kubeInstances, l.seconds[0], l.bytes[0], l.seconds[1], l.bytes[1])}
	r.summarise([]float64{max(of[0], of[1])})
	return r
}
