package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/rollout"
	"github.com/edgecache/edgecache/registry"
)

// A setup is all that a node needs to run a configuration, whatever its files have by now.
type setup struct {
	config.Version
	text     *[]byte           // of the file; nil: unknown
	deployed map[string]string // see [Node.deployed]
}

// A clusterReload is this node's part in a reload of the cluster. It implements [rollout.Reload].
// Node.reloading protects the fields that change.
type clusterReload struct {
	node         *Node
	asked        rollout.ReloadRequest
	former, next setup
	file         []byte // its text, also if that has mistakes; nil: it was not read
	warnings     []string
	observed     []pluginID
	switched     bool

	inherited  atomic.Pointer[[]registry.PluginCounts] // by observed plugin: those from before the switch, if its generation goes on
	overridden atomic.Bool                             // see [reloads.override]
	private    atomic.Pointer[privateFindings]
}

// privateFindings may quote settings. So they go only to this node's log and to its admin port.
type privateFindings struct {
	why   string
	trial *registry.PluginTrial
}

var errOverridden = errors.New("another reload has changed it meanwhile")

// StageReload implements [rollout.Host].
func (h rolloutHost) StageReload(ctx context.Context, q rollout.ReloadRequest) (rollout.Reload, rollout.Staged, error) {
	h.reloading.Lock()
	defer h.reloading.Unlock()
	running := config.Version{Config: h.config, Modules: h.plugins.Running(h.withDeployed(h.config).PluginSources())}
	r := &clusterReload{node: h.Node, asked: q, former: setup{running, h.reloads.edits.applied.Load(), h.deployed()}}
	r.private.Store(&privateFindings{})
	h.reloads.staged.Store(r)
	staged := rollout.Staged{Running: "configuration " + running.Hash(q.Key)}
	err := r.stage(ctx, &staged)
	if err != nil {
		staged.Kept = r.noteRefusal()
		return nil, staged, err
	}
	return r, staged, nil
}

func (r *clusterReload) stage(ctx context.Context, staged *rollout.Staged) (err error) {
	n := r.node
	if r.asked.Undo != "" {
		err = r.chooseFormer(staged)
	} else {
		err = r.read()
	}
	if err != nil {
		return err
	}
	cfg := r.next.Config.WithModules(n.deployedIn(r.next))
	if r.next.Modules, err = n.plugins.Load(cfg.PluginSources(), cfg.Filters, r.next.Modules); err != nil {
		return r.conceal(notLoaded(r.next.Modules), err)
	}
	var confirmed guest.Modules
	if last := n.reloads.confirmed; last != nil {
		confirmed = last.former.Modules
	}
	n.plugins.Keep(r.former.Modules, r.next.Modules, confirmed)
	staged.Version = "configuration " + r.next.Hash(r.asked.Key)
	for _, c := range r.former.Changes(r.next.Version) {
		staged.Changes = append(staged.Changes, c.String())
		if r.asked.Undo == "" && r.next.Modules.Of(c.Plugin(), c.Name) != nil {
			r.observed = append(r.observed, pluginID{c.Plugin(), c.Name})
		}
	}
	staged.Observed, staged.Warnings = r.counts(), len(r.warnings)
	staged.Losses = n.lossesOf(r.next.Config)
	r.warnings = append(r.warnings, staged.Losses...)
	cfg = cfg.WithLoaded(r.next.Modules)
	cfg.Tracing.Endpoint = "" // a second tracer would take over the process's handler of its errors
	tried, err := Try(cfg, Options{Version: n.version, Compile: n.compile})
	if err == nil {
		err = tried.Close()
	}
	if err != nil {
		return r.conceal("a node could not start with its file", err)
	}
	if r.asked.Undo == "" {
		staged.Trial, err = r.try(ctx, cfg)
	}
	return err
}

// notLoaded names the plugins that lack a module. Other members may learn their names, as they do from
// the list of changes, but not the cause, which quotes paths and URLs.
func notLoaded(modules guest.Modules) string {
	var names []string
	for s, m := range modules {
		if m == nil {
			names = append(names, s.Kind+" "+s.Name)
		}
	}
	slices.Sort(names)
	return "the module of " + strings.Join(names, " and of ") + " does not load"
}

// read makes the node's file the next configuration.
func (r *clusterReload) read() error {
	text, cfg, warnings, err := load(r.node.source)
	r.file = text
	if err != nil {
		return r.conceal("its file has a mistake", err)
	}
	if keys := config.NeedRestart(r.former.Config, cfg); keys != nil {
		return fmt.Errorf("only a restart can change %s", strings.Join(keys, ", "))
	}
	r.next.Config, r.next.text, r.warnings = cfg, &text, warnings
	return nil
}

// chooseFormer makes the next configuration the one from before the last reload of the cluster.
func (r *clusterReload) chooseFormer(staged *rollout.Staged) error {
	last := r.node.reloads.confirmed
	if last == nil || last.asked.ID != r.asked.Undo {
		return errors.New("it no longer has the configuration from before the last reload: put the former files back, and reload")
	}
	r.next, staged.Kept = wayBack(r.former, last.former)
	return nil
}

// wayBack returns what a node goes back to, and the parts in which that is not the former configuration.
func wayBack(from, former setup) (back setup, kept []string) {
	back = former
	if back.Version = from.Back(former.Version); len(from.Changes(back.Version)) == 0 {
		back.text = from.text
	}
	for _, c := range former.Changes(back.Version) {
		kept = append(kept, c.String())
	}
	return back, kept
}

// deployedIn returns the deployed modules for a setup, which may manage a plugin that the running one does not.
func (n *Node) deployedIn(s setup) map[string]string {
	modules := maps.Clone(s.deployed)
	maps.DeleteFunc(modules, func(name, _ string) bool { return (*n.managed.Load())[name].kind != "" })
	all := n.deployed()
	maps.Copy(all, modules)
	return all
}

// conceal keeps an error that may quote settings on this node, and returns one for the other members.
func (r *clusterReload) conceal(public string, err error) error {
	r.private.Store(&privateFindings{why: err.Error(), trial: r.private.Load().trial})
	r.node.log.Warn("a reload of the cluster: "+public, "err", err)
	return errors.New(public + " (its log says why)")
}

// noteRefusal returns the keys in which access has ended all the same.
func (r *clusterReload) noteRefusal() (withdrawn []string) {
	if r.asked.DryRun || r.asked.Undo != "" {
		return nil
	}
	r.node.reloads.noteRefused()
	return r.node.withdrawAccess(r.file)
}

// Switch implements [rollout.Reload].
func (r *clusterReload) Switch() error {
	n := r.node
	n.reloading.Lock()
	defer n.reloading.Unlock()
	if r.overridden.Load() { // what it has staged may be older than what runs
		return errOverridden
	}
	before := r.statuses()
	if err := r.run(r.next, "switched"); err != nil {
		return r.conceal("it cannot apply its file", err)
	}
	inherited := make([]registry.PluginCounts, len(before))
	for i, now := range r.statuses() {
		if now.Generation == before[i].Generation {
			inherited[i] = now.Running
		}
	}
	r.inherited.Store(&inherited)
	r.switched = true
	for _, w := range r.warnings {
		n.log.Warn(w)
	}
	return nil
}

// run makes a setup take effect. The caller holds n.reloading.
func (r *clusterReload) run(s setup, what string) error {
	n := r.node
	err := n.reloadTo(context.Background(), s.text, change{via: viaReload, config: s.Config, modules: n.deployedIn(s), loaded: s.Modules})
	if err == nil {
		n.log.Info("a reload of the cluster: this node has "+what, "id", r.asked.ID)
		n.audit.Add(audit.Entry{What: "config-reload", Via: viaRollout, ID: r.asked.ID, Detail: what})
	}
	return err
}

// statuses returns those of the observed plugins. One that does not run has the zero value.
func (r *clusterReload) statuses() []registry.PluginStatus {
	list := make([]registry.PluginStatus, len(r.observed))
	for _, s := range r.node.plugins.Status() {
		if i := slices.Index(r.observed, pluginID{plugins.EntryKind(s.Kind), s.Name}); i >= 0 {
			list[i] = s
		}
	}
	return list
}

// counts leaves out the texts of failures, which may quote settings.
func (r *clusterReload) counts() (list []rollout.Observed) {
	inherited := r.inherited.Load()
	for i, s := range r.statuses() {
		c := s.Running
		if inherited != nil {
			was := (*inherited)[i]
			c.Calls, c.Failed, c.Own = c.Calls-min(c.Calls, was.Calls), c.Failed-min(c.Failed, was.Failed), c.Own-min(c.Own, was.Own)
		}
		list = append(list, rollout.Observed{Plugin: r.observed[i].name, Filter: r.observed[i].kind == guest.KindFilter, Counts: c})
	}
	return list
}

// Observe implements [rollout.Reload].
func (r *clusterReload) Observe() ([]rollout.Observed, error) {
	if r.overridden.Load() {
		return nil, errOverridden
	}
	return r.counts(), nil
}

// Recheck implements [rollout.Reload].
func (r *clusterReload) Recheck(ctx context.Context, observed int) (found rollout.Recheck, err error) {
	if observed < 0 || observed >= len(r.observed) {
		return found, errors.New("no such plugin is observed")
	}
	p := r.observed[observed]
	if r.former.Modules.Of(p.kind, p.name) == nil { // it is new, so nothing excuses its own failures
		own := r.counts()[observed].Counts.Own
		return rollout.Recheck{Counted: p.kind == guest.KindFilter, New: own, Alone: own > 0, Shared: own == 0}, nil
	}
	if found, err = r.node.recheck(ctx, r.former.Config.WithModules(r.former.deployed).WithLoaded(r.former.Modules), p); err != nil {
		return found, r.conceal("the former version of "+p.name+" does not start", err)
	}
	return found, nil
}

// End implements [rollout.Reload].
func (r *clusterReload) End(result string) (kept []string, err error) {
	n := r.node
	n.reloading.Lock()
	defer n.reloading.Unlock()
	runs, file := r.former, r.next
	switch {
	case r.asked.DryRun:
		return nil, nil
	case r.overridden.Load():
		return nil, errOverridden
	case result == registry.RolloutDone && r.asked.Undo == "":
		if n.reloads.confirmed = r; r.asked.Force {
			n.restart.Accept(context.Background(), "")
		}
		return nil, nil
	case result == registry.RolloutDone:
		runs, file = r.next, r.former
		n.reloads.confirmed = nil
	case r.switched:
		runs, kept = wayBack(r.next, r.former)
		if err := r.run(runs, "gone back"); err != nil {
			return nil, r.conceal("it cannot go back, and runs the new configuration", err)
		}
	case r.asked.Undo == "":
		kept = n.withdrawAccess(r.file)
	}
	staysAsItWas := r.asked.Undo != "" && result != registry.RolloutDone
	if !staysAsItWas && len(runs.Changes(file.Version)) > 0 {
		n.reloads.noteRefused()
	}
	return kept, nil
}

// explainReload adds this node's private findings to the report of a reload that it coordinates.
func (n *Node) explainReload(report *registry.Rollout) {
	r := n.reloads.staged.Load()
	if r == nil || r.asked.ID != report.ID {
		return
	}
	private := r.private.Load()
	if private.why != "" && report.Error != "" {
		report.Error = report.Coordinator + ": " + private.why
	}
	for i := range report.Nodes {
		if own := &report.Nodes[i]; own.Name == report.Coordinator && own.Trial != nil {
			own.Trial = private.trial
		}
	}
}
