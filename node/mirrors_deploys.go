package node

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/mirror/deploydetect"
	"github.com/edgecache/edgecache/registry"
)

const instancesFile = "mirror.instances"

// deploys follow the instances of the origins that are services, through reloads and restarts.
type deploys struct {
	saved []byte // only invalidateReplaced uses it

	mu       sync.Mutex // protects byMirror
	byMirror map[string]*deploydetect.Tracker
}

// trackerOf returns the tracker of a mirror. A damaged file counts as none, which only hides a deploy during the restart.
func (n *Node) trackerOf(name string) *deploydetect.Tracker {
	d := &n.mirrors.deploys
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.byMirror == nil {
		d.byMirror = map[string]*deploydetect.Tracker{}
	}
	if d.byMirror[name] == nil {
		var states map[string]deploydetect.State
		if n.options.DataDir != "" {
			text, _ := os.ReadFile(filepath.Join(n.options.DataDir, instancesFile))
			_ = json.Unmarshal(text, &states)
		}
		d.byMirror[name] = deploydetect.New(states[name], func() uint64 { return uint64(n.cache.PurgedAt(name)) })
	}
	return d.byMirror[name]
}

// invalidateReplaced invalidates the mirrors whose instances have all been replaced. The mode is verify, because
// an old page names files that are gone, but is better than none in an outage. A leaf hears of it from its parent.
func (n *Node) invalidateReplaced(ctx context.Context) {
	states := map[string]deploydetect.State{}
	for name := range n.serviceOrigins() {
		tracker := n.trackerOf(name)
		if tracker.Replaced(time.Now()) && n.importer == nil {
			n.log.Info("the instances of the origin have been replaced, so its entries are stale", "registry", name)
			whole := []registry.Selector{{Key: registry.Key{Registry: name}}}
			if err := n.cache.Invalidate(ctx, &registry.Invalidation{Mode: registry.ModeVerify, Selectors: whole, By: "a deploy of the origin"}); err != nil {
				n.log.Warn("the entries from before a deploy may be fresh again after a restart", "registry", name, "err", err)
			}
		}
		states[name] = tracker.State()
	}
	if len(states) > 0 && n.options.DataDir != "" { // only now, so that a crash repeats the invalidation
		n.saveInstances(states)
	}
}

func (n *Node) saveInstances(states map[string]deploydetect.State) {
	d := &n.mirrors.deploys
	text, _ := json.Marshal(states) // it has only strings and numbers
	if bytes.Equal(text, d.saved) {
		return
	}
	d.saved = text
	if err := durable.WriteFile(filepath.Join(n.options.DataDir, instancesFile), text); err != nil {
		n.log.Warn("the node may not notice a deploy of an origin during its next restart", "err", err)
	}
}
