package node

import (
	"context"
	"path/filepath"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/node/freeze"
	"github.com/edgecache/edgecache/node/history"
	"github.com/edgecache/edgecache/registry"
)

// historyPart is the part of the store, or without a disk of the memory, that the history may have.
const historyPart = 10

// newFreezes makes the history and the keeper of freezes, which the cache tells of its changes.
func (n *Node) newFreezes(cfg *config.Config) {
	o := freeze.Options{Node: cfg.Node.Name, Store: n.disk, Logger: n.log, Audit: n.audit}
	of := history.Options{FS: vfs.NewMem(), Dir: "history", Keep: cfg.History.Keep, Logger: n.log, Room: int64(cfg.Cache.Memory) / historyPart}
	if n.disk != nil {
		o.FormerDir = filepath.Join(cfg.Node.DataDir, "freezes")
		of.FS, of.Dir = vfs.Default, filepath.Join(cfg.Node.DataDir, "history")
		of.Room, of.Spare, of.Notes = int64(cfg.Store.MaxBytes)/historyPart, n.disk.Spare, n.disk
	}
	if !cfg.IsLeaf() {
		o.History = history.New(of)
	}
	if n.follower != nil {
		o.Lease = n.follower
	}
	if n.gossip != nil {
		o.Members = n.gossip
	}
	n.freezes = freeze.New(o)
	n.freezesOnCollapse.Store(cfg.History.FreezeOnCollapse)
}

// openFreezes must be called when the cache is made, and before its Close is noted.
func (n *Node) openFreezes() {
	if h := n.freezes.History; h != nil {
		h.Open(n.cache)
		n.onClose(h.Close)
	}
	n.freezes.Open(n.cache)
}

// invalidated is called only once the cache is open.
func (n *Node) invalidated(inv *registry.Invalidation) {
	n.tellNacos(inv)
	n.freezes.Invalidated(inv)
}

func (n *Node) reloadFreezes(cfg *config.Config) {
	if h := n.freezes.History; h != nil {
		h.SetKeep(cfg.History.Keep)
	}
	n.freezesOnCollapse.Store(cfg.History.FreezeOnCollapse)
	n.freezes.Refresh()
}

// followFreezes must be called once the node has joined its cluster.
func (n *Node) followFreezes() {
	n.freezes.Follow()
	if n.freezes.History == nil {
		return
	}
	const collapsesEvery = 2 * time.Second
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for retry.Sleep(ctx, collapsesEvery) == nil {
			if n.freezesOnCollapse.Load() {
				n.freezes.AnswerCollapses(ctx, func(what string, r registry.FreezeRequest) {
					n.audit.Add(audit.Entry{What: what, Via: "node", Selectors: []audit.Selector{{Registry: r.Registry}}, Detail: r.By})
				})
			}
		}
	})
	n.onClose(func() { stop(); running.Wait() })
}

func freezeFamilies() []family {
	return []family{{"edgecache_registry_collapsed", gauge, "1 while a registry lacks over half of the healthy instances that it had `at` a minute, and is not frozen. `flags` has what `freeze` needs beside these two.", []string{"registry", "at", "flags"},
		func(s *snapshot, e emit) {
			minutes, flags := map[string]string{}, map[string]string{}
			for _, c := range s.node.freezes.Collapses() {
				minutes[c.Registry] = c.At.Format(freeze.MinuteLayout)
				flags[c.Registry] = s.node.freezes.ForceFor(c) + s.node.flags()
			}
			for _, name := range s.node.cache.ServiceRegistries() {
				e(truth(minutes[name] != ""), name, minutes[name], flags[name])
			}
		}}}
}
