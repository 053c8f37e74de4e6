package rollout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/plugin/artifact"
)

// followEvery is the time between two looks at whether the plugins run what is wanted.
const followEvery = time.Second

// A setback says why a plugin does not run the wanted version.
type setback struct {
	version  version
	err      error
	failures int
	next     time.Time // of the next attempt
}

// follow keeps the managed plugins on the wanted versions, until the member is closed. It
// asks each peer that has connected, and one more of them in turn.
func (m *Member) follow() {
	asked := map[uint64]bool{}
	for turn := 0; retry.Sleep(m.ctx, followEvery) == nil; turn++ {
		m.uploads.drop(func(u *upload) bool { return time.Since(u.began) > keptFor })
		plugins := slices.DeleteFunc(m.host.Plugins(), func(p Plugin) bool { return !p.Managed })
		if len(plugins) == 0 {
			continue
		}
		peers, was := m.reachable(), asked
		var due []Peer
		asked = map[uint64]bool{}
		for i, p := range peers {
			if asked[p.ID] = true; !was[p.ID] || i == turn%len(peers) {
				due = append(due, p)
			}
		}
		m.askWanted(due)
		for _, p := range plugins {
			m.catchUp(p)
		}
	}
}

func (m *Member) reachable() []Peer {
	return slices.DeleteFunc(m.peers(), func(p Peer) bool { return !p.Connected || p.TooOld })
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

// askWanted learns the wanted versions from those peers that answer.
func (m *Member) askWanted(peers []Peer) {
	each(peers, func(_ int, p Peer) {
		a, _ := m.call(m.ctx, p.ID, briefLimit, request{Step: stepWanted})
		for name, w := range a.Wanted {
			if err := m.learn(name, w); err != nil {
				m.log.Error("plugins: the wanted version is not on this disk", "plugin", name, "err", err)
			}
		}
	})
}

// learn takes a wanted version if it is newer than the known one.
func (m *Member) learn(name string, w wanted) error {
	p, managed := m.managed(name)
	return m.keep(name, func(k *kept) bool {
		if !w.valid() || !w.after(k.Wanted) {
			return false
		}
		if k.Wanted = w; managed && p.Module == m.store.module(w.Version) {
			k.Runs = w.Version // in the same write, so that a crash does not bring the old version back
		}
		return true
	})
}

// catchUp makes a plugin run the wanted version, unless a rollout holds it or an attempt
// has just failed.
func (m *Member) catchUp(p Plugin) {
	m.mu.Lock()
	k, s, held := m.kept[p.Name], m.behind[p.Name], m.holds[p.Name] != nil
	m.mu.Unlock()
	v := k.Wanted.Version
	current := p.Module == m.store.module(v) && k.Runs == v
	if held || current && s == nil || !current && s != nil && s.version == v && time.Now().Before(s.next) {
		return
	}
	err := m.fetch(m.ctx, v, self)
	if err == nil {
		err = m.settle(p.Name, func(k kept) version { return k.Wanted.Version })
	}
	if err != nil {
		_ = m.restore(p.Name) // it may have failed at the end of a rollout; err says more
	}
	m.note(p.Name, v, err)
	m.prune()
}

// restore makes a plugin run the last confirmed version that has run here, unless it runs
// the wanted one.
func (m *Member) restore(name string) error {
	return m.settle(name, func(k kept) version {
		if p, _ := m.managed(name); p.Module == m.store.module(k.Wanted.Version) {
			return k.Wanted.Version
		}
		return k.Runs
	})
}

// settle makes a plugin run a confirmed version, unless a rollout has switched it.
func (m *Member) settle(name string, choose func(kept) version) error {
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
	v := choose(k)
	if module := m.store.module(v); p.Module != module {
		if err := m.host.Run(name, module); err != nil {
			return err
		}
	}
	return m.keep(name, func(k *kept) (changed bool) {
		changed, k.Runs = k.Runs != v, v
		return changed
	})
}

// note records the result of an attempt to run the wanted version.
func (m *Member) note(name string, v version, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil {
		delete(m.behind, name)
		return
	}
	s := setback{version: v, err: err, failures: 1}
	if last := m.behind[name]; last != nil && last.version == v {
		s.failures += last.failures
	} else if m.ctx.Err() == nil {
		m.log.Warn("plugins: this node cannot run the deployed version", "plugin", name, "err", err)
	}
	s.next = time.Now().Add(retry.Backoff{Min: followEvery, Max: time.Minute}.After(s.failures))
	m.behind[name] = &s
}

// Retry ends the pauses after failed attempts to run wanted versions. A reload may have
// granted what they need.
func (m *Member) Retry() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, s := range m.behind {
		m.behind[name] = &setback{version: s.version, err: s.err}
	}
}

// Degraded returns a line for each managed plugin that cannot run the wanted version.
func (m *Member) Degraded() (lines []string) {
	m.mu.Lock()
	behind := maps.Clone(m.behind)
	m.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(behind)) {
		if _, ok := m.managed(name); ok {
			lines = append(lines, fmt.Sprintf("plugin %s: this node cannot run the deployed version: %v", name, behind[name].err))
		}
	}
	return lines
}

// fetch gets the files of a version from a peer, unless they are there. It asks first the
// member that should have them.
func (m *Member) fetch(ctx context.Context, v version, first uint64) error {
	if m.has(v) {
		return nil
	}
	peers := m.reachable()
	if i := slices.IndexFunc(peers, func(p Peer) bool { return p.ID == first }); i > 0 {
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
		return nil, errors.New("its copy is damaged")
	}
	return &f, nil
}
