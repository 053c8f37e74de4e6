package rollout_test

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/plugins/rollout"
	"github.com/edgecache/edgecache/registry"
)

// A cluster is three nodes whose calls arrive at once. A module is a word, which says what it does.
type cluster struct {
	t     *testing.T
	nodes []*node

	mu     sync.Mutex // protects the nodes' fields, and those below
	ran    []string   // each change of a module, as node:module
	lagged []string   // the name of a node whenever it has had a lag
	loses  func(to *node, request string) bool
}

type node struct {
	*cluster
	id        uint64
	name, dir string
	member    *rollout.Member

	down, alone, unmanaged bool
	refuses                string // a module for which it lacks a grant
	doubts                 string // a module that its trial refuses
	slow                   bool   // calls take time to reach it
	strict                 bool   // it refuses lookups while it is not synced
	adapter                bool
	compiles               time.Duration // how long Run takes
	stages                 time.Duration // how long Stage takes, also within Run
	compiling              *registry.Compilation
	module                 string
	counts                 registry.PluginCounts
	found                  rollout.Recheck
	recheckTakes           time.Duration
	losses                 []registry.PluginLoss // nil: its release measures none
	finding                rollout.Finding       // what its comparison tells after a switch
	file, config           string                // words, like modules; "": the first configuration
	observed               []rollout.Observed    // the plugins that its file changes
}

func inCluster(t *testing.T, test func(c *cluster, a, b, d *node)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t}
		for i, name := range []string{"a", "b", "d"} {
			c.nodes = append(c.nodes, &node{cluster: c, id: uint64(i + 1), name: name, dir: t.TempDir(), down: true, found: rollout.Recheck{Alone: true}})
		}
		for _, n := range c.nodes {
			n.start()
		}
		defer func() {
			for _, n := range c.nodes {
				n.member.Close()
			}
		}()
		test(c, c.nodes[0], c.nodes[1], c.nodes[2])
	})
}

func (c *cluster) set(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
}

func (c *cluster) pass(d time.Duration) {
	_ = retry.Sleep(c.t.Context(), d) // the test goes on
	synctest.Wait()
}

const readyAfter = 30 * time.Second

func (n *node) start() {
	var m *rollout.Member
	m, err := rollout.Load(rollout.Options{Node: n.name, Dir: n.dir, Logger: slog.New(slog.DiscardHandler), Ended: func(registry.Rollout) {},
		ReadyAfter: readyAfter, RefusesUnsynced: n.strict,
		Compiling: func() (c *registry.Compilation) {
			n.set(func() { c = n.compiling })
			return c
		},
		Changed: func() {
			if len(m.Lags()) > 0 {
				n.set(func() { n.lagged = append(n.lagged, n.name) })
			}
		}})
	if err != nil {
		n.t.Fatal(err)
	}
	n.set(func() { n.member, n.module, n.counts = m, m.Modules()["p"], registry.PluginCounts{} })
	m.Open(n, n)
	n.set(func() { n.down = false })
	m.Follow()
}

// kill ends a node so that nothing of that reaches the others, or its disk.
func (n *node) kill() {
	n.set(func() { n.down = true })
	disk := n.t.TempDir()
	if err := os.CopyFS(disk, os.DirFS(n.dir)); err != nil {
		n.t.Fatal(err)
	}
	n.member.Close()
	n.dir = disk
}

func (n *node) Peers() (list []ownership.Peer) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, p := range n.nodes {
		if p != n && !n.alone {
			list = append(list, ownership.Peer{ID: p.id, Name: p.name, Connected: !p.down && !n.down})
		}
	}
	return list
}

func (n *node) Synced() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return !n.alone && !n.down
}

func (n *node) Call(ctx context.Context, member uint64, request []byte) ([]byte, error) {
	n.mu.Lock()
	to := n.nodes[member-1]
	m, cut := to.member, n.down || to.down || n.loses != nil && n.loses(to, string(request))
	slow := to.slow
	n.mu.Unlock()
	if cut || slow && retry.Sleep(ctx, time.Millisecond) != nil {
		return nil, errors.New("no connection")
	}
	answer := m.Serve(ctx, n.id, request)
	return answer, ctx.Err()
}

func wordOf(module string) string {
	if module == "" {
		return "file"
	}
	text, err := os.ReadFile(module)
	if err != nil {
		return "missing"
	}
	return strings.TrimSpace(string(text))
}

func (n *node) Plugins() []rollout.Plugin {
	n.mu.Lock()
	defer n.mu.Unlock()
	return []rollout.Plugin{{Name: "p", Filter: !n.adapter, Managed: !n.unmanaged, Module: n.module, Version: wordOf(n.module), Counts: n.counts, Failure: "trap"}}
}

func (n *node) Stage(ctx context.Context, _, module string, try bool) (rollout.Staged, error) {
	var takes time.Duration
	n.set(func() { takes = n.stages })
	_ = retry.Sleep(ctx, takes) // the result is not used if ctx has ended
	n.mu.Lock()
	defer n.mu.Unlock()
	s := rollout.Staged{Version: wordOf(module)}
	if s.Version == n.refuses {
		return s, errors.New("not granted")
	}
	if try {
		s.Trial = &registry.PluginTrial{Names: 1, Losses: n.losses, Refusal: map[string]string{"wrong": "it loses all names", n.doubts: "it fails"}[s.Version]}
	}
	return s, nil
}

func (n *node) Recheck(ctx context.Context, _, _ string) (rollout.Recheck, error) {
	n.mu.Lock()
	found, takes := n.found, n.recheckTakes
	n.mu.Unlock()
	return found, retry.Sleep(ctx, takes)
}

func (n *node) Comparison() rollout.Comparison {
	return func(ctx context.Context, _ loss.Limit, tell func(rollout.Finding)) {
		var doubts time.Time
		for {
			var f rollout.Finding
			n.set(func() { f = n.finding })
			if f.Doubted > 0 {
				doubts = cmp.Or(doubts, time.Now())
				f.Doubted += time.Since(doubts)
			}
			tell(f)
			if retry.Sleep(ctx, time.Second) != nil {
				return
			}
		}
	}
}

func (n *node) Run(name, module string) error {
	n.mu.Lock()
	compiles := n.compiles
	n.mu.Unlock()
	if compiles > 0 {
		_ = retry.Sleep(n.t.Context(), compiles) // it ends early only with the test
	}
	s, err := n.Stage(n.t.Context(), name, module, false)
	if err == nil {
		n.set(func() {
			n.module, n.counts, n.ran = module, registry.PluginCounts{}, append(n.ran, n.name+":"+s.Version)
		})
	}
	return err
}

// begin starts a deploy of a word, or a rollback for "". The module needs two pieces.
func (n *node) begin(word string, r registry.RolloutRequest) (registry.Rollout, error) {
	if r.Plugin = "p"; word != "" {
		module := []byte(word + strings.Repeat(" ", 100<<10*strings.Count(word, "long")))
		r.SHA256 = fmt.Sprintf("%x", sha256.Sum256(module))
		if err := errors.Join(n.member.Upload(r.SHA256, 0, module[:1]), n.member.Upload(r.SHA256, 1, module[1:])); err != nil {
			n.t.Fatal(err)
		}
	}
	defer synctest.Wait()
	return n.member.Start(n.t.Context(), r)
}

func (n *node) mustBegin(word string, r registry.RolloutRequest) {
	n.t.Helper()
	if _, err := n.begin(word, r); err != nil {
		n.t.Fatal(err)
	}
}

// roll makes a rollout without observation, and checks its end.
func (n *node) roll(word string, r registry.RolloutRequest, want string) registry.Rollout {
	n.t.Helper()
	n.mustBegin(word, r)
	return n.reports(want)
}

func (n *node) reports(want string) registry.Rollout {
	n.t.Helper()
	return n.reportsOf("p", want)
}

func (n *node) reportsOf(plugin, want string) registry.Rollout {
	n.t.Helper()
	r, _ := n.member.Report(plugin)
	if got := r.State + ": " + r.Error; !strings.HasPrefix(got, want) {
		n.t.Fatalf("%s reports %q, want %q", n.name, got, want)
	}
	return r
}

// run checks the modules of the nodes that are up.
func (c *cluster) run(want string) {
	c.t.Helper()
	var got []string
	c.set(func() {
		for _, n := range c.nodes {
			if !n.down {
				got = append(got, wordOf(n.module))
			}
		}
	})
	if strings.Join(got, " ") != want {
		c.t.Fatalf("the nodes run %v, want %s", got, want)
	}
}

// lags checks why a node is not ready. "" says that it is.
func (n *node) lags(want string) {
	n.t.Helper()
	got := ""
	for _, l := range n.member.Lags() {
		if got += l.Reason; l.Failed {
			got += ", and has failed"
		}
	}
	if !strings.HasSuffix(got, want) || want == "" && got != "" {
		n.t.Errorf("%s lags with %q, want %q", n.name, got, want)
	}
}
