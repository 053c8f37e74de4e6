package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// inZone puts all clients of a node into one zone, so that the filter has
// something to prefer.
const inZone = "--set=node.zone=eu-1b"

// filterInstances is how many instances a filtered service has.
const filterInstances = 20

// filterHit compares lookups through the zone filter of a language, which keeps
// all instances and puts those of the client's zone first, with lookups without
// a filter.
func filterHit(language string) contest {
	l := lookups{services: usualServices, instances: filterInstances, values: allZones, header: "Edgecache-Zone"}
	start := func(ctx context.Context, b *bench, side, filters string, want choice) (*entrant, error) {
		n, err := l.startNode(ctx, b, filters)
		if err != nil {
			return nil, err
		}
		e, err := l.enter(b, side, n.process, n.data, want, connections)
		e.node = n
		return e, err
	}
	filtered := func(ctx context.Context, b *bench) (*entrant, error) {
		module, manifest, err := b.zoneFilter(ctx, language)
		if err != nil {
			return nil, err
		}
		return start(ctx, b, "filter in "+language, fmt.Sprintf("filters:\n  - {name: zone, plugin: %q, manifest: %q}", module, manifest), nearFirst)
	}
	unfiltered := func(ctx context.Context, b *bench) (*entrant, error) { return start(ctx, b, "no filter", "", unchosen) }
	return contest{ours: filtered, peers: []starter{unfiltered}, lasting: true}
}

// filterStart measures the time from exec to the first filtered answer. An
// earlier start has already compiled the filter, which is in Go.
func filterStart(ctx context.Context, b *bench) (result, error) {
	module, manifest, err := b.zoneFilter(ctx, "go")
	if err != nil {
		return result{}, err
	}
	n, config, err := b.configureFiltered("filter-start", fmt.Sprintf("filters:\n  - {name: zone, plugin: %q, manifest: %q}", module, manifest))
	if err != nil {
		return result{}, err
	}
	bare, bareConfig, err := b.configureFiltered("filter-none", "")
	if err != nil {
		return result{}, err
	}
	path := "/v1/services/" + name
	first, err := b.exec(ctx, n, config, path, inZone)
	if err != nil {
		return result{}, err
	}
	var with, without []float64
	for range b.rounds {
		took, err := b.exec(ctx, bare, bareConfig, path, inZone)
		if err = errors.Join(err, bare.stop()); err != nil {
			return result{}, err
		}
		without = append(without, took.Seconds()*1000)
		if err := n.stop(); err != nil {
			return result{}, err
		}
		if took, err = b.exec(ctx, n, config, path, inZone); err != nil {
			return result{}, err
		}
		with = append(with, took.Seconds()*1000)
		b.progress("  %.0f ms, %.0f without the filter", with[len(with)-1], without[len(without)-1])
	}
	r := result{note: fmt.Sprintf("of the whole node, %.0f ms without the filter; %.0f ms when it had to be compiled", median(without), first.Seconds()*1000)}
	r.summarise(with)
	return r, n.stop()
}

// configureFiltered writes the configuration of a node with two services.
func (b *bench) configureFiltered(label, filters string) (*node, string, error) {
	var services strings.Builder
	services.WriteString("services:\n")
	for _, service := range [...]string{name, name + "-2"} {
		fmt.Fprintf(&services, "  - name: %s\n    instances:\n", service)
		for i := range filterInstances {
			fmt.Fprintf(&services, "      - {id: web-%02d, address: 10.0.0.%d, port: 8080, zone: eu-1%c}\n", i, i, 'a'+i%3)
		}
	}
	file, err := b.write(label+"-services.yaml", services.String())
	if err != nil {
		return nil, "", err
	}
	return b.configureNode(label, fmt.Sprintf("  - {name: files, type: file, path: %q, warm: all}\n", file), filters)
}

// zoneFilter returns the zone filter in a language. It builds the module in Go,
// and takes the committed modules of the other languages.
func (b *bench) zoneFilter(ctx context.Context, language string) (module, manifest string, err error) {
	dir := filepath.Join(b.root, "wasm-examples", "zone-affinity")
	manifest = filepath.Join(dir, "zone.yaml")
	if language != "go" {
		module = filepath.Join(dir, language, "zone.wasm")
		_, err = os.Stat(module)
		return module, manifest, err
	}
	module = filepath.Join(b.dir, "zone-go.wasm")
	build := exec.CommandContext(ctx, "go", "build", "-C", filepath.Join(dir, "go"), "-buildmode=c-shared", "-ldflags=-s -w", "-o", module, ".")
	build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
	if out, err := build.CombinedOutput(); err != nil {
		return "", "", fmt.Errorf("go build: %w: %s", err, out)
	}
	return module, manifest, nil
}
