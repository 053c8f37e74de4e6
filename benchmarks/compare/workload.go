package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/registry/registrytest"
)

// A workload is what a node and its peers are asked, in front of equal origins.
type workload struct {
	mirror bool   // the node is a mirror; otherwise it answers lookups
	folder string // of the origin; "": originPath
	names  int    // that both servers store before the first round
	draw   drawing
	memory string // the node's cache.memory; "": the default
	closes bool   // each request has a connection of its own
	conns  int    // 0: the usual number of connections
	asks   asking
	spare  bool // the origin has a second server, which takes over if the first fails
	nginx  []nginxSetting
}

// asking says how often a workload may reach the origin.
type asking int

const (
	asksNever asking = iota
	asksAlways
)

const mirrorRegistry = `  - {name: api, type: http, address: [%s], listen: %q, rules: [{path: "` + passedPath + `*", pass: true}]}
`

// contest returns the workload's comparison with each setting of nginx.
func (w workload) contest() contest {
	w.folder = cmp.Or(w.folder, originPath)
	c := contest{ours: w.startNode, lasting: w.draw != nil || w.asks != asksNever}
	for _, setting := range w.nginx {
		c.peers = append(c.peers, w.startNginx(setting))
	}
	return c
}

// A front is a server in front of an origin.
type front struct {
	base, path string // the path has a verb for the number of a name
	origin     *quickOrigin
	headers    string // of appendRequest; each line has its end
}

func (f front) url(i int) string { return f.base + fmt.Sprintf(f.path, i) }

func (f front) address() string { return strings.TrimPrefix(f.base, "http://") }

func (f front) appendRequest(dst []byte, i int) []byte {
	dst = fmt.Appendf(append(dst, "GET "...), f.path, i)
	return fmt.Appendf(dst, " HTTP/1.1\r\nHost: %s\r\n%s\r\n", f.address(), f.headers)
}

func (w workload) startNode(ctx context.Context, b *bench) (*entrant, error) {
	n, f, err := w.nodeFront(ctx, b)
	if err != nil {
		return nil, err
	}
	e := w.load(b, f).ofNode(b, "edgecache", n)
	e.front = f
	e.watch = func() (verdict, error) {
		if err := w.cacheFiles(b, n.process); err != nil {
			return nil, err
		}
		return w.watchNode(n, f.origin)
	}
	return e, w.prepare(ctx, f)
}

// nodeFront starts a node that holds nothing yet.
func (w workload) nodeFront(ctx context.Context, b *bench) (*node, front, error) {
	o, err := b.newQuickOrigin(`"1"`)
	if err != nil {
		return nil, front{}, err
	}
	var memory string
	if w.memory != "" {
		memory = "cache: {memory: " + w.memory + "}"
	}
	if w.mirror {
		servers, err := w.serversOf(b, o)
		if err != nil {
			return nil, front{}, err
		}
		n, base, err := b.startMirrorOf(ctx, servers, memory)
		return n, front{base: base, path: w.folder + crawlFormat, origin: o}, err
	}
	n, err := b.startNode(ctx, "lookups", fmt.Sprintf(quickRegistry, o.address), memory)
	if err != nil {
		return nil, front{}, err
	}
	return n, front{base: n.data, path: "/v1/services/" + crawlFormat + "?view=document", origin: o}, nil
}

// serversOf returns the addresses of an origin.
func (w workload) serversOf(b *bench, o *quickOrigin) ([]string, error) {
	if !w.spare {
		return []string{o.address}, nil
	}
	second, err := b.newQuickOrigin(o.etag)
	if err != nil {
		return nil, err
	}
	return []string{o.address, second.address}, nil
}

const mirrorLabel = "mirror"

// startMirror runs a node with a mirror of an origin, and returns the mirror's base URL.
func (b *bench) startMirror(ctx context.Context, origin string, sections ...string) (*node, string, error) {
	return b.startMirrorOf(ctx, []string{origin}, sections...)
}

func (b *bench) startMirrorOf(ctx context.Context, servers []string, sections ...string) (*node, string, error) {
	ports, err := registrytest.FreePorts(1)
	if err != nil {
		return nil, "", err
	}
	address := "127.0.0.1:" + ports[0]
	n, err := b.startNode(ctx, mirrorLabel, fmt.Sprintf(mirrorRegistry, `"http://`+strings.Join(servers, `", "http://`)+`"`, address), sections...)
	return n, "http://" + address, err
}

func (w workload) startNginx(setting nginxSetting) starter {
	return func(ctx context.Context, b *bench) (*entrant, error) {
		o, err := b.newQuickOrigin(`"1"`)
		if err != nil {
			return nil, err
		}
		servers, err := w.serversOf(b, o)
		if err != nil {
			return nil, err
		}
		upstream := servers[0]
		for _, spare := range servers[1:] {
			upstream += "; server " + spare + " backup"
		}
		server, address, err := b.startNginx(ctx, upstream, "", setting.directives)
		if err != nil {
			return nil, err
		}
		return w.enter(ctx, b, setting.name, server, front{base: "http://" + address, path: w.folder + crawlFormat, origin: o})
	}
}

// enter gives a peer its load, and lets it store the names.
func (w workload) enter(ctx context.Context, b *bench, name string, server *process, f front) (*entrant, error) {
	e := w.load(b, f).entrant(b, name, server)
	e.front = f
	e.watch = func() (verdict, error) { return w.watchOrigin(f.origin), w.cacheFiles(b, server) }
	return e, w.prepare(ctx, f)
}

func (w workload) load(b *bench, f front) wrkLoad {
	l := wrkLoad{url: f.url(0), path: f.path, connections: w.conns}
	if w.closes {
		l.header = "Connection: close"
	}
	if w.draw != nil {
		l.names = func(round int) []int { return w.draw(w.names, round, int(mostRequests*b.duration.Seconds())) }
	}
	if w.folder == hugePath {
		l.long = hugeSize
	}
	return l
}

// prepare lets a server store the names. It reads them until the origin is not
// asked any more, because a node drops writes that come too fast.
func (w workload) prepare(ctx context.Context, f front) error {
	if w.closes {
		if err := closes(f.url(0)); err != nil {
			return err
		}
	}
	if w.folder == packablePath {
		if err := askForGzip(f.url(0)); err != nil {
			return err
		}
	}
	for pass := range 4 {
		before := f.origin.calls.Load()
		if err := w.readAll(ctx, f); err != nil {
			return err
		}
		stored := pass > 0 && seldom(float64(f.origin.calls.Load()-before), float64(w.names))
		if stored || w.asks != asksNever {
			break
		}
	}
	return nil
}

// readAll asks for each name, and checks that the answer has the origin's bytes.
func (w workload) readAll(ctx context.Context, f front) error {
	callers := cmp.Or(w.conns, connections)
	client := newHostClient(f.base, callers)
	defer client.CloseIdleConnections()
	return together(callers, func(caller int) (err error) {
		var body []byte
		for i := caller; i < max(w.names, 1) && ctx.Err() == nil; i += callers {
			var status int
			if status, body, err = client.Get(body[:0], f.url(i)); err != nil {
				return err
			}
			if !bytes.Equal(body, originBody(w.folder, crawlName(i))) {
				return fmt.Errorf("%s: status %d, and other bytes than the origin's: %.200q", f.url(i), status, body)
			}
		}
		return ctx.Err()
	})
}

// askForGzip lets a client that takes gzip come first, so that a server which
// keeps only the packed body has to unpack it for the load.
func askForGzip(url string) error {
	req, resp := new(fasthttp.Request), new(fasthttp.Response)
	req.SetRequestURI(url)
	req.Header.Set("Accept-Encoding", "gzip")
	client := newHostClient(string(req.Host()), 1)
	defer client.CloseIdleConnections()
	err := client.Do(req, resp)
	if err == nil && string(resp.Header.ContentEncoding()) != "gzip" {
		err = fmt.Errorf("%s: the answer is not packed", url)
	}
	return err
}

// closes checks that a server says that it closes the connection when it is asked
// to. wrk would go on using the connection otherwise.
func closes(url string) error {
	resp, _, err := getWith(local, url)
	if err == nil && !resp.Close {
		err = fmt.Errorf("%s: the answer does not end its connection", url)
	}
	return err
}

// seldom reports whether there were no more calls of the origin than a busy core
// causes, because a node asks the origin if a read of its disk is late.
func seldom(calls, answers float64) bool { return calls <= answers/100 }

// watchOrigin fails a round that asks the origin more or less often than the workload says.
func (w workload) watchOrigin(o *quickOrigin) verdict {
	before := o.calls.Load()
	return func(answers float64) (string, error) {
		calls := float64(o.calls.Load() - before)
		switch {
		case w.asks == asksNever && !seldom(calls, answers):
			return "", fmt.Errorf("the origin got %.0f calls for %.0f answers that should have been stored", calls, answers)
		case w.asks == asksAlways && calls < answers:
			return "", fmt.Errorf("the origin got only %.0f calls for %.0f answers", calls, answers)
		case w.asks != asksAlways && calls > 0:
			return fmt.Sprintf("%.2g %% ask the origin", 100*calls/answers), nil
		}
		return "", nil
	}
}

// watchNode is watchOrigin, and notes what the node's disk did.
func (w workload) watchNode(n *node, o *quickOrigin) (verdict, error) {
	fetched := w.watchOrigin(o)
	reads, err := n.growth(`edgecache_cache_disk_reads_total{result="found"}`)
	if err != nil {
		return nil, err
	}
	recalls, err := n.growth("edgecache_cache_unpacked_total") // from the scratch file
	if err != nil {
		return nil, err
	}
	skips, err := n.growth(`edgecache_cache_disk_reads_total{result="skipped"}`)
	if err != nil {
		return nil, err
	}
	writes, err := n.growth(`edgecache_cache_disk_writes_total{kind="entry"}`)
	return func(answers float64) (string, error) {
		var notes []string
		read, readErr := reads()
		recalled, recallErr := recalls()
		written, writeErr := writes()
		held, heldErr := n.metric("edgecache_cache_entries")
		if w.memory != "" {
			notes = append(notes, fmt.Sprintf("memory holds %s of them, and %s of the answers come from disk", rounded(held), percent(read+recalled, answers)))
		}
		if w.asks == asksAlways && w.folder != passedPath {
			notes = append(notes, percent(min(written, answers), answers)+" reach the node's disk")
		}
		note, err := fetched(answers)
		if err != nil {
			skipped, skipErr := skips()
			return "", errors.Join(fmt.Errorf("%w; %.0f reads of the disk were late or skipped", err, skipped), skipErr)
		}
		if note != "" {
			notes = append(notes, note)
		}
		return strings.Join(notes, "; "), errors.Join(readErr, recallErr, writeErr, heldErr)
	}, err
}

func percent(part, whole float64) string { return fmt.Sprintf("%.0f %%", 100*part/whole) }
