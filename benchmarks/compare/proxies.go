package main

import (
	"context"
	"fmt"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// Caddy and Traefik have no cache in their own builds, so they only stand beside requests that pass.
// Both keep their connections to the origin, log no requests, and collect less garbage than by default.
const (
	caddyfile = `{
	admin off
	auto_https off
}
http://%s {
	bind 127.0.0.1
	reverse_proxy %s {
		transport http {
			keepalive_idle_conns_per_host 128
			compression off
		}
	}
}
`
	traefikRoutes = `http:
  routers: {all: {rule: 'PathPrefix("/")', service: origin}}
  services: {origin: {loadBalancer: {servers: [{url: "http://%s"}]}}}
`
)

func findCaddy() (string, error)   { return testkit.Find("caddy", "bin", "caddy") }
func findTraefik() (string, error) { return testkit.Find("traefik", "bin", "traefik") }

// A proxy returns the command that listens at an address, in front of an origin.
type proxy func(b *bench, address, origin string) ([]string, error)

func caddy(b *bench, address, origin string) ([]string, error) {
	program, err := findCaddy()
	if err != nil {
		return nil, missing("caddy", "scripts/install/caddy installs it")
	}
	config, err := b.write("Caddyfile", fmt.Sprintf(caddyfile, address, origin))
	return []string{program, "run", "--adapter", "caddyfile", "--config", config}, err
}

func traefik(flags ...string) proxy {
	return func(b *bench, address, origin string) ([]string, error) {
		program, err := findTraefik()
		if err != nil {
			return nil, missing("traefik", "scripts/install/traefik installs it")
		}
		routes, err := b.write("routes.yaml", fmt.Sprintf(traefikRoutes, origin))
		return append([]string{program, "--entrypoints.web.address=" + address, "--providers.file.filename=" + routes,
			"--global.checknewversion=false", "--global.sendanonymoususage=false"}, flags...), err
	}
}

// againstProxies returns the workload's comparison with other peers than nginx.
func (w workload) againstProxies(peers ...starter) contest {
	c := w.contest()
	c.peers = peers
	return c
}

func (w workload) startProxy(name string, command proxy) starter {
	return func(ctx context.Context, b *bench) (*entrant, error) {
		o, err := b.newQuickOrigin(`"1"`)
		if err != nil {
			return nil, err
		}
		ports, err := registrytest.FreePorts(1)
		if err != nil {
			return nil, err
		}
		f := front{base: "http://127.0.0.1:" + ports[0], path: w.folder + crawlFormat, origin: o}
		words, err := command(b, f.address(), o.address)
		if err != nil {
			return nil, err
		}
		answers := func() error {
			_, _, err := get(f.url(0))
			return err
		}
		server, err := b.start(ctx, answers, "env", append([]string{"GOGC=400", "HOME=" + b.dir}, words...)...)
		if err != nil {
			return nil, err
		}
		return w.enter(ctx, b, name, server, f)
	}
}

// withTrafficServer returns the workload's comparison with nginx and Traffic Server, which has this room.
func (w workload) withTrafficServer(size room) contest {
	c := w.contest()
	c.ranked, c.peers = true, append(c.peers, w.startCache(trafficServerName, startTrafficServer, size))
	return c
}

func (w workload) startCache(name string, start cachingPeer, size room) starter {
	return func(ctx context.Context, b *bench) (*entrant, error) {
		o, err := b.newQuickOrigin(`"1"`)
		if err != nil {
			return nil, err
		}
		server, address, err := start(ctx, b, o.address, size, nil)
		if err != nil {
			return nil, err
		}
		return w.enter(ctx, b, name, server, front{base: "http://" + address, path: w.folder + crawlFormat, origin: o})
	}
}
