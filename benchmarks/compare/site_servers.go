package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"time"

	"github.com/edgecache/edgecache/registry/registrytest"
)

// A room is what a cache may take, in MiB.
type room struct{ memory, store int }

// A siteShape says which servers stand in front of a site.
type siteShape struct {
	room
	http2   bool // with TLS
	members int  // of our cluster, whose only peer is a lone node; 0: we have a lone node
}

// The stores are small, so that they are full within seconds. The memory is a node's default.
var (
	plainSite   = siteShape{room: room{memory: 256, store: 512}}
	http2Site   = siteShape{room: plainSite.room, http2: true}
	clusterSite = siteShape{room: room{memory: 32, store: 128}, members: 3}
)

// A site is servers whose memories and stores are full. Successive figures of one shape share it.
type site struct {
	siteShape
	field    *bench
	entrants []*entrant
	names    siteNames
}

// openSite returns the site of the last figure if that has this shape, and otherwise replaces it.
func (b *bench) openSite(ctx context.Context, shape siteShape) (_ *site, err error) {
	if b.site != nil && b.site.siteShape == shape {
		return b.site, nil
	}
	if err := b.closeSite(); err != nil {
		return nil, err
	}
	s := &site{siteShape: shape}
	if s.field, err = b.apart(); err != nil {
		return nil, err
	}
	if s.entrants, err = (contest{ours: shape.startNodes, peers: shape.peers()}).startSides(ctx, s.field); err == nil {
		err = s.fill(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, s.field.close())
	}
	b.site = s
	return s, nil
}

func (b *bench) closeSite() error {
	s := b.site
	if s == nil {
		return nil
	}
	b.site = nil
	return s.field.close()
}

func (s siteShape) peers() []starter {
	if s.members > 0 {
		return []starter{s.startLoneNode}
	}
	peers := []starter{s.startPeer(trafficServerName, startTrafficServer), s.startPeer("HAProxy"+noDisk, startHAProxy)}
	if s.http2 { // sendfile is of no use with TLS, and Varnish has no TLS
		return append(peers, s.startNginx(nginxPlain), s.startNginx(nginxReopening))
	}
	return append(peers, s.startPeer("Varnish"+noDisk, startSiteVarnish), s.startNginx(nginxSendfile), s.startNginx(nginxSendingOnce))
}

// noDisk ends the name of a peer that keeps nothing on disk.
const noDisk = ", no disk"

// A cachingPeer starts a cache that does the job of the profile site for our requests, and returns its
// host:port. With a certificate, it speaks HTTP/2 and TLS.
type cachingPeer func(ctx context.Context, b *bench, origin string, size room, c *certificate) (*process, string, error)

func (s siteShape) startPeer(name string, start cachingPeer) starter {
	return func(ctx context.Context, b *bench) (*entrant, error) {
		o, c, err := b.originAndCertificate()
		if err != nil {
			return nil, err
		}
		secure := &c
		if !s.http2 {
			secure = nil
		}
		server, address, err := start(ctx, b, o.address, s.room, secure)
		if err != nil {
			return nil, err
		}
		return s.enter(b, &entrant{name: name, server: server}, address, c, o)
	}
}

// pageBuffers let nginx read and write a page at once.
const pageBuffers = "proxy_buffer_size 32k; proxy_buffers 8 32k; proxy_temp_file_write_size 64k;"

// startNginx lets nginx pay for its cache manager too, because that process evicts.
func (s siteShape) startNginx(setting nginxSetting) starter {
	return profileJob{nginxHTTP: pageBuffers + browserHits.nginxHTTP, nginxLocation: browserHits.nginxLocation, http2: s.http2,
		nginxCache: fmt.Sprintf("max_size=%dm manager_files=10000", s.store),
		enter: func(b *bench, e *entrant, address string, c certificate, o *quickOrigin) (*entrant, error) {
			e.helpers = 1
			return s.enter(b, e, address, c, o)
		}}.startNginx(setting)
}

// startNodes starts a node or a cluster, all on one core. The requests go to the first member.
func (s siteShape) startNodes(ctx context.Context, b *bench) (*entrant, error) {
	o, c, err := b.originAndCertificate()
	if err != nil {
		return nil, err
	}
	count := max(s.members, 1)
	ports, err := registrytest.FreePorts(2 * count)
	if err != nil {
		return nil, err
	}
	job := profileJob{profile: "site", keys: `, rules: [{path: "` + passedPath + `*", pass: true}]`, http2: s.http2}
	var nodes []*node
	for i, port := range ports[:count] {
		sections := []string{fmt.Sprintf("cache: {memory: %dMiB}\nstore: {max_bytes: %dMiB}", s.memory, s.store)}
		if s.members > 0 {
			sections = append(sections, gossipSection(ports[count:], i))
		}
		n, err := b.startNode(ctx, fmt.Sprint("site-", i+1), job.registry(o, "127.0.0.1:"+port, c), sections...)
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, n)
	}
	if s.members > 0 {
		if err := awaitCluster(ctx, nodes); err != nil {
			return nil, err
		}
	}
	e := &entrant{name: "edgecache", server: nodes[0].process, node: nodes[0], members: nodes[1:], helpers: count - 1}
	return s.enter(b, e, "127.0.0.1:"+ports[0], c, o)
}

func (s siteShape) startLoneNode(ctx context.Context, b *bench) (*entrant, error) {
	s.members = 0
	e, err := s.startNodes(ctx, b)
	if err == nil {
		e.name = "a lone node"
	}
	return e, err
}

// enter tells how a server is reached.
func (s siteShape) enter(b *bench, e *entrant, address string, c certificate, o *quickOrigin) (*entrant, error) {
	e.front, e.client = front{base: "http://" + address, origin: o}, c.client()
	b.stops = append(b.stops, func() error { e.client.CloseIdleConnections(); return nil })
	if !s.http2 {
		return e, nil
	}
	e.front.base = "https://" + address
	return e, c.servesHTTP2(e.front.base+passedPath+crawlName(0), originBody(passedPath, crawlName(0)))
}

// fill gives all servers a quarter more pages than a store holds, and nodes as many more as they need until they evict.
func (s *site) fill(ctx context.Context) error {
	began, step := time.Now(), s.store<<20/pageSize/8
	const leastSteps, mostSteps = 10, 40
	for i := range mostSteps {
		filling := s.entrants
		if i >= leastSteps {
			filling = slices.DeleteFunc(slices.Clone(filling), (*entrant).evicts)
		}
		if len(filling) == 0 {
			s.field.progress("  the servers are full after %d pages and %s", i*step, time.Since(began).Round(time.Second))
			return nil
		}
		paths := pathsOf(plainPagePaths, s.names.scattered(step))
		if err := onEach(filling, func(e *entrant) error { _, err := e.read(ctx, paths, browserHits.lines()); return err }); err != nil {
			return err
		}
	}
	return fmt.Errorf("a node evicts nothing after %d pages", mostSteps*step)
}

// evicts reports whether all nodes of a side have evicted bodies. A peer has no nodes.
func (e *entrant) evicts() bool {
	return e.node == nil || !slices.ContainsFunc(append(slices.Clip(e.members), e.node), func(n *node) bool {
		evicted, err := n.metric("edgecache_mirror_files_evicted_total")
		return err != nil || evicted == 0
	})
}

// onEach works on all sides at once.
func onEach(entrants []*entrant, work func(*entrant) error) error {
	return together(len(entrants), func(i int) error {
		if err := work(entrants[i]); err != nil {
			return fmt.Errorf("%s: %w", entrants[i].name, err)
		}
		return nil
	})
}

// siteReaders ask each server at a time, outside of the rounds.
const siteReaders = 4

// read fails unless a server answers each path with the origin's bytes. It returns how often the origin was asked.
func (e *entrant) read(ctx context.Context, paths, headers []string) (calls int, err error) {
	before := e.front.origin.calls.Load()
	err = together(siteReaders, func(reader int) error {
		for i := reader; i < len(paths) && ctx.Err() == nil; i += siteReaders {
			if err := hasOriginsBytes(e.client, e.front.base, paths[i], headers); err != nil {
				return err
			}
		}
		return ctx.Err()
	})
	return int(e.front.origin.calls.Load() - before), err
}

func hasOriginsBytes(client *http.Client, base, asked string, headers []string) error {
	body, err := getWithHeaders(client, base+asked, headers)
	if err == nil && !bytes.Equal(body, originBody(path.Split(asked))) {
		err = fmt.Errorf("%s: other bytes than the origin's: %.200q", asked, body)
	}
	return err
}
