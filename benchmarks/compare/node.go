package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A node is a running edgecache process.
type node struct {
	*process
	data, admin string // base URLs
}

// startNode runs `edgecache serve` with the given registries and further
// sections, both in YAML. Each label has its own data directory.
func (b *bench) startNode(ctx context.Context, label, registries string, sections ...string) (*node, error) {
	n, config, err := b.configureNode(label, registries, sections...)
	if err != nil {
		return nil, err
	}
	command := slices.Concat(b.launcher, []string{b.program, "serve", "--config", config})
	n.process, err = b.start(ctx, n.ready, command[0], command[1:]...)
	return n, err
}

func (b *bench) dataDir(label string) string { return filepath.Join(b.dir, label+"-data") }

func (n *node) ready() error {
	_, _, err := get(n.data + "/readyz")
	return err
}

// configureNode writes the configuration of a node that does not run yet.
func (b *bench) configureNode(label, registries string, sections ...string) (n *node, config string, err error) {
	ports, err := registrytest.FreePorts(2)
	if err != nil {
		return nil, "", err
	}
	data, admin := "127.0.0.1:"+ports[0], "127.0.0.1:"+ports[1]
	config, err = b.write(label+".yaml", fmt.Sprintf("node: {name: %s, data_dir: %q}\nhttp: {listen: %q, drain: 0s}\nadmin: {listen: %q}\nlog: {level: warn}\n%s\nregistries:\n%s",
		label, b.dataDir(label), data, admin, strings.Join(sections, "\n"), registries))
	return &node{data: "http://" + data, admin: "http://" + admin}, config, err
}

// stored returns the status of the node's store.
func (n *node) stored() (registry.StoreStatus, error) {
	body, _, err := get(n.admin + "/v1/status")
	if err != nil {
		return registry.StoreStatus{}, err
	}
	var status registry.NodeStatus
	if err := json.Unmarshal(body, &status); err != nil {
		return registry.StoreStatus{}, err
	}
	if status.Store == nil {
		return registry.StoreStatus{}, errors.New("the node has no store")
	}
	return *status.Store, nil
}

// metric returns the value of a metric. The name includes the labels, if it has any.
func (n *node) metric(name string) (float64, error) {
	text, _, err := get(n.admin + "/metrics")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, name+" "); ok {
			return strconv.ParseFloat(strings.TrimSpace(rest), 64)
		}
	}
	return 0, fmt.Errorf("no metric %s", name)
}

// growth returns a function that tells by how much a counter has grown since.
func (n *node) growth(counter string) (func() (float64, error), error) {
	before, err := n.metric(counter)
	return func() (float64, error) {
		now, err := n.metric(counter)
		return now - before, err
	}, err
}

// mebibytes returns the node's resident memory (VmRSS), or the peak of that (VmHWM).
func (n *node) mebibytes(field string) (float64, error) { return mebibytesOf(n.cmd.Process.Pid, field) }

func mebibytesOf(pid int, field string) (float64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(status), field+":")
	var kilobytes float64
	_, err = fmt.Sscan(rest, &kilobytes)
	return kilobytes / 1024, err
}

// service returns the URL of a lookup.
func (n *node) service(name string) string { return n.data + "/v1/services/" + name }

// hits requests a URL until the answer is a hit, and returns its body.
func (n *node) hits(ctx context.Context, url string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	var body []byte
	err := poll(ctx, func() error {
		b, header, err := get(url)
		if err != nil {
			return err
		}
		body = b
		if s := header.Get("Cache-Status"); len(s) < 14 || s[:14] != "edgecache; hit" {
			return fmt.Errorf("%s: Cache-Status %q, a hit expected", url, s)
		}
		return nil
	})
	return body, err
}

// local keeps no connections open, which would otherwise outlast a figure.
var local = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true, DisableCompression: true}}

// get returns the body and the headers of a 200.
func get(url string) ([]byte, http.Header, error) {
	resp, body, err := getWith(local, url)
	if resp == nil {
		return nil, nil, err
	}
	return body, resp.Header, err
}

// getWith is like get with another client. It returns the whole response.
func getWith(client *http.Client, url string) (*http.Response, []byte, error) {
	resp, err := client.Get(url)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 16<<20))
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: status %d: %s", url, resp.StatusCode, body)
	}
	return resp, body, err
}
