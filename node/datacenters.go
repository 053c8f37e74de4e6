package node

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/datacenter"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry/consul"
)

const (
	// datacenterTimeout is how long a starting node waits for names that it does
	// not remember. Some clients ask for the datacenter only once.
	datacenterTimeout = time.Second
	// datacenterRecheck is how often the node asks again, because another Consul may
	// have taken over the address.
	datacenterRecheck = 10 * time.Minute
)

// datacenters find out in which datacenter each registry of type consul is.
type datacenters struct {
	log     *slog.Logger
	current atomic.Pointer[datacenter.Map]
	stop    context.CancelFunc // nil: nobody asks; only the start, reloads and the end use it
	asking  sync.WaitGroup
	changed func() // called with mu held; nil: nobody is told

	mu               sync.Mutex // protects the fields below
	configured, home string
	registries       []datacenter.Registry
	learned          map[string]string // the datacenter by the name of the registry
}

// newDatacenters asks nobody before follow is called.
func newDatacenters(cfg *config.Config, log *slog.Logger) *datacenters {
	d := &datacenters{log: log, learned: map[string]string{}}
	d.current.Store(datacenter.New(cfg.Consul.Datacenter, ""))
	return d
}

// follow applies a configuration, and begins to ask each Consul for which that
// names no datacenter. The channel is closed when those of which nothing is known
// have been asked once.
func (d *datacenters) follow(cfg *config.Config) <-chan struct{} {
	done := make(chan struct{})
	if cfg.IsLeaf() { // its parent tells it
		close(done)
		return done
	}
	d.close()
	ctx, stop := context.WithCancel(context.Background())
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stop, d.configured, d.home, d.registries = stop, cfg.Consul.Datacenter, cfg.HomeRegistry(), nil
	var unknown sync.WaitGroup
	for i := range cfg.Registries {
		r := &cfg.Registries[i]
		o, ok := r.Options.(*consul.Options)
		if !ok {
			continue
		}
		name := strings.ToLower(o.Datacenter)
		if name == "" {
			memo, asked := newDatacenterMemo(cfg, r), func() {}
			if name = d.learned[r.Name]; name == "" {
				name = memo.read()
			}
			if name == "" {
				unknown.Add(1)
				asked = sync.OnceFunc(unknown.Done)
			}
			d.asking.Go(func() { d.keepAsking(ctx, r, memo, asked) })
		}
		d.registries = append(d.registries, datacenter.Registry{Name: r.Name, Datacenter: name})
	}
	d.publishLocked()
	d.asking.Go(func() { unknown.Wait(); close(done) })
	return done
}

// keepAsking calls asked after each attempt. It does not report failures, because
// the registry itself reports its outages.
func (d *datacenters) keepAsking(ctx context.Context, r *config.Registry, memo datacenterMemo, asked func()) {
	backoff := retry.Backoff{Min: 250 * time.Millisecond, Max: 10 * time.Second, Jitter: 0.2}
	for failures := 0; ; {
		pause := datacenterRecheck
		if name, err := askDatacenter(ctx, r); err == nil {
			failures = 0
			d.learn(r.Name, name, memo)
		} else {
			failures++
			pause = backoff.After(failures)
		}
		asked()
		if retry.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// askDatacenter uses a source of its own, because the cache owns and closes that of
// the registry.
func askDatacenter(ctx context.Context, r *config.Registry) (string, error) {
	o := *r.Options.(*consul.Options)
	o.Name, o.Timeout = r.Name, r.CallLimit()
	src, err := consul.New(o)
	if err != nil {
		return "", err
	}
	defer src.Close()
	return src.Datacenter(ctx)
}

func (d *datacenters) learn(registryName, name string, memo datacenterMemo) {
	if err := memo.write(name); err != nil {
		d.log.Warn("the name of the datacenter will not survive a restart", "registry", registryName, "err", err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.learned[registryName] = name
	at := slices.IndexFunc(d.registries, func(r datacenter.Registry) bool { return r.Name == registryName })
	d.registries[at].Datacenter = name
	d.publishLocked()
}

func (d *datacenters) publishLocked() {
	m := datacenter.New(d.configured, d.home, d.registries...)
	if old := d.current.Swap(m); old.Local() != m.Local() {
		d.log.Info("the name of the node's datacenter changes", "datacenter", m.Local(), "registry", d.home)
	}
	if d.changed != nil {
		d.changed()
	}
}

// close ends the questions, and waits for them.
func (d *datacenters) close() {
	if d.stop != nil {
		d.stop()
	}
	d.asking.Wait()
}

// A datacenterMemo keeps the datacenter of a registry on disk, for a start while
// Consul is down. Like the registry's entries, it outlasts a change of the address.
type datacenterMemo struct {
	path string // "": the node has no disk
}

func newDatacenterMemo(cfg *config.Config, r *config.Registry) datacenterMemo {
	if cfg.Node.DataDir == "" {
		return datacenterMemo{}
	}
	return datacenterMemo{filepath.Join(cfg.Node.DataDir, "registries", r.Name, "datacenter")}
}

// read returns "" unless there is a whole line.
func (m datacenterMemo) read() string {
	text, _ := os.ReadFile(m.path) // without the file, the node waits for Consul
	name, whole := strings.CutSuffix(string(text), "\n")
	if !whole || datacenter.Check(name) != nil {
		return ""
	}
	return name
}

func (m datacenterMemo) write(name string) error {
	if m.path == "" || m.read() == name {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(m.path), 0o700); err != nil {
		return err
	}
	return os.WriteFile(m.path, []byte(name+"\n"), 0o600)
}
