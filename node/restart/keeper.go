package restart

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/guest"
)

// Options are what a [Keeper] needs of its node.
type Options struct {
	Node    string
	Store   cache.Store // nil: the node has no disk
	Members Members     // nil: the node is no member
	Plugins *plugins.Host
	Logger  *slog.Logger

	// Hashes returns the keyed hashes of a digest, at least one. The first is stored and sent, and any may match.
	Hashes func(digest string) []string
	// IsReady reports whether the node is ready.
	IsReady func() bool
	// Changed is called, without a lock, when [Keeper.Guard] has other results.
	Changed func()
}

// An ID names a plugin. A filter and an adapter may have the same name.
type ID struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
}

func (id ID) isAdapter() bool { return id.Kind == guest.KindAdapter }

// A Plugin is an adapter or a filter that runs.
type Plugin struct {
	ID
	Digest string // of its module and settings; it never leaves the process
	// Of an adapter at the start: whether the disk has had its registry, and whether with the same digest.
	Stored, StoredAlike bool
	// Of an adapter after a change: the registry was down during that change's trial.
	Untried bool
}

// These stand for a former version without a hash.
const (
	unknownVersion = "unknown"
	noVersion      = "none" // the filter is new
)

// storeKey is among the identities of the store, where no registry can have a name with a slash.
const storeKey = "/plugins"

// A note is what the disk has of a plugin.
type note struct {
	ID
	Version  string        `json:"version"`            // the hash of the last version that was not on trial
	Answers  []loss.Answer `json:"answers,omitempty"`  // of that version, without requests; an adapter has some only during a trial
	Accepted []string      `json:"accepted,omitempty"` // the hashes of versions that need no trial
}

type plugin struct {
	note
	digest string
	trial  *trial // nil: it is not on trial
}

// A Keeper knows which versions of its plugins a node has run, and holds the trials.
type Keeper struct {
	Options
	cache   *cache.Cache
	started time.Time
	ctx     context.Context
	stop    context.CancelFunc
	trials  []func() // for Open to run
	running sync.WaitGroup

	saving sync.Mutex // held during a write, so that no older state overtakes it; protects saved
	saved  string

	mu      sync.Mutex // protects plugins, and all that they point to
	plugins map[ID]*plugin
}

// Load decides which plugins of a starting node are on trial. It must be called before the cache opens,
// which makes the disk forget what its records were fetched with.
func Load(list []Plugin, o Options) *Keeper {
	k := &Keeper{Options: o, started: time.Now(), plugins: map[ID]*plugin{}}
	k.ctx, k.stop = context.WithCancel(context.Background())
	var notes []note
	if o.Store != nil {
		k.saved, _ = o.Store.Identity(storeKey) // a disk that fails counts as empty
	}
	hasRun := json.Unmarshal([]byte(k.saved), &notes) == nil
	for _, run := range list {
		p := &plugin{note: note{ID: run.ID, Version: unknownVersion}, digest: run.Digest}
		k.plugins[run.ID] = p
		i := slices.IndexFunc(notes, func(n note) bool { return n.ID == run.ID })
		if i >= 0 {
			p.note = notes[i]
		} else if hasRun && !run.isAdapter() {
			p.Version = noVersion
		}
		nothingToCompare := p.Version == unknownVersion && o.Members == nil && !run.Stored
		if k.needsNoTrial(p) || i < 0 && run.StoredAlike || nothingToCompare {
			k.settleLocked(p)
		} else {
			t := newTrial(p, run.Stored, o.Members != nil)
			p.trial, k.trials = t, append(k.trials, func() { k.try(p, t) })
		}
	}
	k.save()
	return k
}

// Open begins the trials. The cache must be open, and the node must have joined its cluster.
func (k *Keeper) Open(c *cache.Cache) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.cache = c
	for _, try := range k.trials {
		k.running.Go(try)
	}
	k.running.Go(func() {
		// A node that has just started soon holds other names.
		for retry.Sleep(k.ctx, min(max(time.Since(k.started)/4, time.Second), time.Minute)) == nil {
			k.noteAnswers()
		}
	})
}

// Close must be called while the cache and the plugins still run.
func (k *Keeper) Close() {
	k.mu.Lock() // so that Follow begins no further trial
	k.stop()
	k.mu.Unlock()
	k.running.Wait()
	if k.cache != nil {
		k.noteAnswers()
	}
}

// Follow takes the plugins after a change of the running node. That change has had a trial of its
// own, which says nothing if the running version was on trial itself, or if the registry was down.
func (k *Keeper) Follow(list []Plugin) {
	defer k.save()
	k.mu.Lock()
	defer k.mu.Unlock()
	gone := maps.Clone(k.plugins)
	for _, run := range list {
		delete(gone, run.ID)
		p := k.plugins[run.ID]
		if p == nil {
			p = &plugin{note: note{ID: run.ID}}
			k.plugins[run.ID] = p
		}
		if p.digest == run.Digest {
			continue
		}
		switch p.digest = run.Digest; {
		case k.needsNoTrial(p), p.trial == nil && !run.Untried:
			k.settleLocked(p)
		case p.trial != nil:
			p.trial.beginAnew()
		case k.ctx.Err() == nil:
			t := newTrial(p, true, false)
			p.trial = t
			k.running.Go(func() {
				k.Changed()
				k.try(p, t)
			})
		}
	}
	for id, p := range gone {
		p.endTrial()
		delete(k.plugins, id)
	}
}

func (k *Keeper) needsNoTrial(p *plugin) bool {
	return slices.ContainsFunc(k.Hashes(p.digest), func(h string) bool { return h == p.Version || slices.Contains(p.Accepted, h) })
}

// settleLocked makes the running version the one with which the next start compares.
func (k *Keeper) settleLocked(p *plugin) {
	hashes := k.Hashes(p.digest)
	changed := !slices.Contains(hashes, p.Version)
	if changed || p.isAdapter() {
		p.Answers = nil
	}
	if changed { // what was accepted in place of the former version says nothing about the next change
		p.Accepted = slices.DeleteFunc(p.Accepted, func(h string) bool { return !slices.Contains(hashes, h) })
	}
	p.Version = hashes[0]
	p.endTrial()
}

func (p *plugin) endTrial() {
	if t := p.trial; t != nil {
		p.trial, t.over, t.kept, t.matched = nil, true, nil, nil
		t.noteHeard()
		t.wakeUp()
	}
}

// noteAnswers keeps some answers of each filter for the next start. It also follows a rotation of the key.
func (k *Keeper) noteAnswers() {
	defer k.save()
	k.mu.Lock()
	filters := map[*plugin]string{}
	for _, p := range k.plugins {
		if p.trial == nil {
			if p.Version = k.Hashes(p.digest)[0]; !p.isAdapter() && k.Store != nil {
				filters[p] = p.digest
			}
		}
	}
	k.mu.Unlock()
	for p, digest := range filters {
		questions := k.Plugins.Questions(p.Name, k.cache, false)
		answers := k.filtered(p.Name, questions, peek(k.cache, questions))
		k.mu.Lock()
		if p.digest == digest && len(questions) > 0 { // a node may stop before it holds any names
			p.Answers = bounded(answers)
		}
		k.mu.Unlock()
	}
}

// save writes the notes unless the disk has them.
func (k *Keeper) save() {
	if k.Store == nil {
		return
	}
	k.saving.Lock()
	defer k.saving.Unlock()
	k.mu.Lock()
	notes := []note{}
	for _, p := range k.inOrderLocked() {
		notes = append(notes, p.note)
	}
	text, _ := json.Marshal(notes) // its types cannot fail
	k.mu.Unlock()
	if string(text) != k.saved && k.Store.SetIdentity(storeKey, string(text)) == nil { // the store reports its faults, and noteAnswers tries again
		k.saved = string(text)
	}
}

func (k *Keeper) inOrderLocked() []*plugin {
	return slices.SortedFunc(maps.Values(k.plugins), func(a, b *plugin) int { return slices.Compare([]string{a.Kind, a.Name}, []string{b.Kind, b.Name}) })
}

// Ready reports whether the trials let the node be ready, and returns their faults.
func (k *Keeper) Ready() (ready bool, faults []fault.Fault) {
	k.mu.Lock()
	defer k.mu.Unlock()
	ready = true
	for _, p := range k.inOrderLocked() {
		t := p.trial
		switch {
		case t == nil:
			continue
		case t.loses != "":
			faults = append(faults, k.faultOf(p))
		case t.pending:
			faults = append(faults, fault.New(fault.Loading, p.Name, "loading: the node compares the answers of plugin %s with those of the other members, and is ready after that", p.Name))
		}
		ready = ready && !t.pending && t.witness == ""
	}
	return ready, faults
}

func (k *Keeper) faultOf(p *plugin) fault.Fault {
	what := "plugin " + p.Name + " runs with another module or other settings, and " + p.trial.loses
	if p.isAdapter() {
		what += "; the node keeps its stored records"
	}
	if w := p.trial.witness; w != "" {
		what += "; it is not ready while " + w + " still gets these answers"
	}
	accept := "accept the loss"
	if k.Members != nil {
		accept += " for all members"
	}
	return fault.WithRemedy(fault.PluginLoses, p.Name, what, "put the former module and settings back, or "+accept+": run `edgecache plugin reload "+p.Name+" --force`")
}
