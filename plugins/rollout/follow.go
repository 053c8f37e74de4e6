package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/plugins/artifact"
)

// followEvery is the time between two looks at whether the plugins run what is wanted.
const followEvery = time.Second

// A setback says why a plugin does not run the wanted version.
type setback struct {
	version  version
	err      error
	refused  bool // the files are there
	failures int
	next     time.Time // of the next attempt
}

func (s *setback) String() string {
	if s.version == fileVersion {
		return fmt.Sprintf("this node cannot run the module of its file: %v", s.err)
	}
	return fmt.Sprintf("this node cannot run the deployed version: %v", s.err)
}

// follow keeps the managed plugins on the wanted versions, until the member is closed. It
// asks each peer that has connected, and one more of them in turn.
func (m *Member) follow() {
	asked := map[uint64]bool{}
	if m.cluster != nil {
		m.orient(asked)
	}
	for turn := 0; m.pause(); turn++ {
		m.uploads.drop(func(u *upload) bool { return time.Since(u.began) > keptFor })
		// The leaves of a member may manage a filter that the member does not.
		plugins := slices.DeleteFunc(m.host.Plugins(), func(p Plugin) bool { return !p.Managed && !p.Filter })
		if len(plugins) == 0 {
			continue
		}
		plugins = slices.DeleteFunc(plugins, func(p Plugin) bool { return !p.Managed })
		peers, was := m.reachable(), asked
		var due []ownership.Peer
		asked = map[uint64]bool{}
		for i, p := range peers {
			if asked[p.ID] = was[p.ID]; !was[p.ID] || len(plugins) > 0 && i == turn%len(peers) {
				due = append(due, p)
			}
		}
		for _, p := range m.askWanted(due) {
			asked[p.ID] = true
		}
		for _, p := range plugins {
			m.catchUp(p)
		}
	}
}

// pause waits for the next look at the plugins. It returns false if the member is closed.
func (m *Member) pause() bool {
	select {
	case <-m.wake:
	case <-time.After(followEvery):
	case <-m.ctx.Done():
	}
	return m.ctx.Err() == nil
}

func (m *Member) lookSoon() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

func (m *Member) reachable() []ownership.Peer {
	return slices.DeleteFunc(m.peers(), func(p ownership.Peer) bool { return !p.Connected })
}

func (m *Member) allWanted() map[string]wanted {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := map[string]wanted{}
	for name, k := range m.kept {
		all[name] = k.Wanted
	}
	return all
}

// askWanted learns the wanted versions from peers, and returns those that have answered.
func (m *Member) askWanted(peers []ownership.Peer) (answered []ownership.Peer) {
	errs := make([]error, len(peers))
	each(peers, func(i int, p ownership.Peer) {
		var a answer
		a, errs[i] = m.call(m.ctx, p.ID, briefLimit, request{Step: stepWanted})
		for name, w := range a.Wanted {
			if err := m.learn(name, w); err != nil {
				m.log.Error("plugins: the wanted version is not on this disk", "plugin", name, "err", err)
			}
		}
	})
	for i, p := range peers {
		if errs[i] == nil {
			answered = append(answered, p)
		}
	}
	return answered
}

// learn takes a wanted version if it is newer than the known one.
func (m *Member) learn(name string, w wanted) error {
	p, managed := m.managed(name)
	newer := false
	err := m.keep(name, func(k *kept) bool {
		if newer = w.valid() && w.after(k.Wanted) && !m.followsLocked(name); !newer {
			return false
		}
		delete(m.unconfirmed, name)
		if k.Wanted, k.Follows = w, false; managed && p.Module == m.store.module(w.Version) {
			k.Runs = w.Version // in the same write, so that a crash does not bring the old version back
		}
		return true
	})
	if newer {
		m.review()
		m.lookSoon()
	}
	return err
}

// catchUp makes a plugin run the wanted version, unless an attempt has just failed. It waits
// for a rollout that holds the plugin, unless clients would be refused meanwhile.
func (m *Member) catchUp(p Plugin) {
	m.mu.Lock()
	k, s := m.kept[p.Name], m.behind[p.Name]
	waits := m.unsure || m.holds[p.Name] != nil && !m.lagging(p.Name)
	m.mu.Unlock()
	v := k.Wanted.Version
	if current := p.Module == m.store.module(v) && k.Runs == v; current {
		waits = waits || s == nil
	} else if s != nil && s.version == v {
		waits = waits || time.Now().Before(s.next)
	}
	if waits {
		return
	}
	err := m.fetch(m.ctx, v, self)
	fetched := err == nil
	if fetched {
		err = m.settle(p.Name, func(now kept) (version, bool) { return v, now.Wanted.Version == v })
	}
	if err != nil {
		_ = m.restore(p.Name) // it may have failed at the end of a rollout; err says more
	}
	m.note(p.Name, setback{version: v, err: err, refused: fetched})
	m.review()
	m.prune()
}

// restore makes a plugin run the last confirmed version that has run here, unless it runs
// the wanted one.
func (m *Member) restore(name string) error {
	return m.settle(name, func(k kept) (version, bool) {
		p, _ := m.managed(name)
		if p.Module == m.store.module(k.Wanted.Version) {
			return k.Wanted.Version, true
		}
		return k.Runs, p.Module != NoModule || k.Runs != fileVersion // The file's module has just failed.
	})
}

// settle makes a plugin run the confirmed version that choose returns, if any, unless a rollout
// has switched it.
func (m *Member) settle(name string, choose func(kept) (version, bool)) error {
	m.changing.Lock()
	defer m.changing.Unlock()
	m.mu.Lock()
	k, h := m.kept[name], m.holds[name]
	switched := h != nil && h.switched
	m.mu.Unlock()
	p, managed := m.managed(name)
	if !managed || switched {
		return nil
	}
	v, chosen := choose(k)
	if !chosen {
		return nil
	}
	if module := m.store.module(v); p.Module != module {
		if err := m.host.Run(name, module); err != nil {
			return err
		}
		m.review()
	}
	return m.keep(name, func(k *kept) (changed bool) {
		delete(m.unconfirmed, name)
		changed, k.Runs = k.Runs != v, v
		return changed
	})
}

// note records the result of an attempt to run the wanted version.
func (m *Member) note(name string, s setback) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s.err == nil {
		delete(m.behind, name)
		return
	}
	if s.refused { // Waiting would not help.
		delete(m.turns, name)
	}
	s.failures = 1
	if last := m.behind[name]; last != nil && last.version == s.version {
		s.failures += last.failures
	} else if m.ctx.Err() == nil {
		m.log.Warn("plugins: this node cannot run the deployed version", "plugin", name, "err", s.err)
	}
	s.next = time.Now().Add(retry.Backoff{Min: followEvery, Max: time.Minute}.After(s.failures))
	m.behind[name] = &s
}

// Retry ends the pauses after failed attempts to run wanted versions. A reload may have
// granted what they need, or changed which plugins are managed.
func (m *Member) Retry() {
	m.mu.Lock()
	for name, s := range m.behind {
		m.behind[name] = &setback{version: s.version, err: s.err, refused: s.refused}
	}
	m.mu.Unlock()
	m.review()
	m.lookSoon()
}

var errDamaged = errors.New("its copy is damaged")

// fetch gets the files of a version from the parent or a peer, unless they are there. It asks
// first the member that should have them.
func (m *Member) fetch(ctx context.Context, v version, first uint64) error {
	m.fetching.Lock()
	defer m.fetching.Unlock()
	if m.has(v) {
		return nil
	}
	if m.options.Parent != nil {
		f, err := m.downloadFromParent(ctx, v)
		if err != nil {
			return fmt.Errorf("the version's files have not come from the parent: %w", err)
		}
		return m.put(f)
	}
	peers := m.reachable()
	if i := slices.IndexFunc(peers, func(p ownership.Peer) bool { return p.ID == first }); i > 0 {
		peers[0], peers[i] = peers[i], peers[0]
	}
	err := errors.New("none is connected")
	for _, p := range peers {
		f, failed := m.download(ctx, p.ID, v)
		if failed == nil {
			return m.put(f)
		}
		err = fmt.Errorf("%s: %w", p.Name, failed)
	}
	return fmt.Errorf("the version's files are missing or damaged here, and no member has sent them: %w", err)
}

func (m *Member) download(ctx context.Context, from uint64, v version) (*files, error) {
	var f files
	for i := range f {
		for more := true; more; {
			a, err := m.call(ctx, from, holdFor, request{Step: stepPiece, Version: v, File: i, Offset: int64(len(f[i]))})
			if err != nil {
				return nil, err
			}
			if f[i], more = append(f[i], a.Piece...), len(a.Piece) >= pieceSize; len(f[i]) > artifact.MaxModule {
				return nil, fmt.Errorf("a file of more than %d bytes", artifact.MaxModule)
			}
		}
	}
	if f.version() != v {
		return nil, errDamaged
	}
	return &f, nil
}
