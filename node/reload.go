package node

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/coreos/go-systemd/v22/daemon"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/registry"
)

// reloads has the outcomes of the reloads of the configuration.
type reloads struct {
	done, refused atomic.Uint64
	lastRefused   atomic.Bool
	edits         edits
	former        formerHandlers // those that a reload may not simply drop

	staged    atomic.Pointer[clusterReload] // the last one; it changes under Node.reloading
	confirmed *clusterReload                // the one that can be undone, or nil; Node.reloading protects it
}

// noteRefused notes that the file of a reload is not what runs.
func (r *reloads) noteRefused() {
	r.lastRefused.Store(true)
	r.refused.Add(1)
}

// override takes the node out of reloads of the cluster after one of its own. What they hold is
// older than what runs now, and may grant more.
func (r *reloads) override() {
	if staged := r.staged.Load(); staged != nil {
		staged.overridden.Store(true)
	}
	r.confirmed = nil
}

// load is [config.Source.Load], and also returns the text of the file.
func load(s config.Source) (text []byte, cfg *config.Config, warnings []string, err error) {
	if text, err = s.Read(); err == nil {
		cfg, warnings, err = s.Parse(text)
	}
	return text, cfg, warnings, err
}

// faults does not quote the error, which may have lines of the file.
func (r *reloads) faults() (faults []fault.Fault) {
	if r.lastRefused.Load() {
		faults = append(faults, fault.WithRemedy(fault.ReloadRefused, "",
			"the last reload was refused or undone, so the node does not run what its file says", "correct the file, and run `edgecache reload`, which says what is wrong"))
	}
	if keys := r.edits.outdatedSecrets(); keys != "" {
		faults = append(faults, fault.WithRemedy(fault.SecretOutdated, "", "the file of a secret has changed, and the node still uses the former one for "+keys, "run `edgecache reload`"))
	}
	return faults
}

// reload reads the configuration again, and applies it as a whole. If it
// returns an error, nothing has changed but for [Node.withdrawAccess].
func (n *Node) reload(ctx context.Context) error {
	_, err := n.reloadAll(ctx, false)
	return err
}

// reloadAll is reload, and also returns [Node.lossesOf]. With force, new versions of plugins take over without a trial.
func (n *Node) reloadAll(ctx context.Context, force bool) (losses []string, _ error) {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	n.tellSystemd(reloadingState())
	defer n.tellSystemd(daemon.SdNotifyReady)
	text, cfg, warnings, err := load(n.source)
	if err == nil {
		err = config.RefuseChanges(n.config, cfg)
	}
	if err == nil {
		losses = n.lossesOf(cfg)
		err = n.reloadTo(ctx, &text, change{via: viaReload, config: cfg, modules: n.deployed(), try: !force})
	}
	if err != nil {
		n.reloads.noteRefused()
		if keys := n.withdrawAccess(text); keys != nil {
			n.reloads.override()
			err = &httpd.WithdrawnError{Keys: keys, Why: err}
		}
		return nil, err
	}
	n.reloads.override()
	for _, w := range slices.Concat(warnings, losses) {
		n.log.Warn(w)
	}
	return losses, nil
}

// reloadTo applies a whole configuration, whose file has this text. The caller holds n.reloading.
func (n *Node) reloadTo(ctx context.Context, text *[]byte, c change) error {
	old := n.config
	if err := n.apply(ctx, c); err != nil {
		return err
	}
	n.reloads.lastRefused.Store(false)
	n.reloads.edits.applied.Store(text)
	n.reloads.edits.config.Store(c.config)
	n.followReload(old, c.config)
	n.reloads.done.Add(1)
	return nil
}

// reloadPlugin makes a plugin run the module that is now at its path. If that
// is an adapter, its records may be different now, and it may support other
// things. So its registry is replaced, and its entries are fetched again.
func (n *Node) reloadPlugin(name string, force bool) error {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	running := n.plugins.Status() // Filters come first, so one wins over an adapter with its name.
	i := slices.IndexFunc(running, func(p registry.PluginStatus) bool { return p.Name == name })
	if i < 0 {
		return registry.ErrNotFound
	}
	err := n.apply(context.Background(), change{via: viaReload, config: n.config, modules: n.deployed(), only: pluginID{plugins.EntryKind(running[i].Kind), name}, try: !force})
	if err == nil {
		n.reloads.override()
	}
	return err
}
