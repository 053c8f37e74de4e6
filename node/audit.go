package node

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
)

// newAudit returns the node's audit log, or nil if the configuration has none.
func newAudit(cfg *config.Config, log *slog.Logger) *audit.Log {
	o := cfg.Audit
	o.Node, o.Logger = cfg.Node.Name, log
	return audit.New(o)
}

// endAudit writes the last lines. That some cannot be written is no reason for the
// process to fail.
func (n *Node) endAudit() {
	n.heard.tell(n.audit)
	n.audit.Add(audit.Entry{What: "stop", Via: "node"})
	if err := n.audit.Close(); err != nil {
		n.log.Error("audit log is not complete", "err", err)
	}
}

// hangup returns the entry for a reload by SIGHUP.
func hangup(err error) audit.Entry {
	e := audit.Entry{What: "config-reload", Via: "signal"}
	if err != nil {
		e.Problem = "bad-config"
	}
	return e
}

// tellPlugins writes to the audit log which plugins run another module than
// before, or are new or gone.
func (n *Node) tellPlugins(via string, before []registry.PluginStatus) {
	was := map[pluginID]string{}
	for _, p := range before {
		was[pluginID{p.Kind, p.Name}] = p.SHA256
	}
	tell := func(p pluginID, detail string) {
		n.audit.Add(audit.Entry{What: "plugin-change", Via: via, Name: p.name, Detail: p.kind + " " + detail})
	}
	for _, p := range n.plugins.Status() {
		of := pluginID{p.Kind, p.Name}
		old, known := was[of]
		delete(was, of)
		switch {
		case !known:
			tell(of, "added, sha256 "+p.SHA256)
		case old != p.SHA256:
			tell(of, "changed, sha256 "+p.SHA256)
		}
	}
	for of := range was {
		tell(of, "removed")
	}
}

// A heard feed tells the audit log what it has invalidated.
type heardFeed struct {
	feed.Learner
	name string
	node *Node
}

// Learn implements [feed.Learner].
func (f heardFeed) Learn(ctx context.Context, inv *registry.Invalidation, records []*registry.Record) error {
	err := f.Learner.Learn(ctx, inv, records)
	if err != nil && !errors.Is(err, registry.ErrNotDurable) {
		return err
	}
	names := uint64(0)
	for _, s := range inv.Selectors {
		if s.ByKey() || s.Tag != "" || s.Prefix != "" {
			names++
			continue
		}
		f.node.audit.Add(audit.Entry{What: "invalidate", Via: "feed", Name: f.name,
			Selectors: audit.Selectors([]registry.Selector{s}), Mode: inv.Mode.String(), ID: inv.ID()})
	}
	f.node.heard.add(f.name, names, f.node.audit)
	return err
}

// heard counts the names that feeds have invalidated. A feed may name thousands a
// second, so there is one line a minute for each feed.
type heard struct {
	mu    sync.Mutex        // protects the fields below
	names map[string]uint64 // by feed
	timer *time.Timer       // nil: nothing was counted since the last lines
}

const heardEvery = time.Minute

func (h *heard) add(feed string, names uint64, to *audit.Log) {
	if names == 0 {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.timer == nil {
		h.names, h.timer = map[string]uint64{}, time.AfterFunc(heardEvery, func() { h.tell(to) })
	}
	h.names[feed] += names
}

// tell writes what was counted.
func (h *heard) tell(to *audit.Log) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.timer == nil {
		return
	}
	h.timer.Stop()
	h.timer = nil
	for feed, names := range h.names {
		to.Add(audit.Entry{What: "invalidate", Via: "feed", Name: feed, Names: names})
	}
}
