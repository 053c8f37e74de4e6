package rollout

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/registry"
)

// A Parent is the node from which a leaf gets the files of versions.
type Parent interface {
	// Open calls [Member.OpenForLeaf] there. Closing the file ends a Read.
	Open(ctx context.Context, file string) (io.ReadCloser, error)
	// Member names a member of the cluster, or is "".
	Member() string
}

// LeafTurn is how long a connected leaf has for its part of a rollout. Meanwhile it answers with
// the former version, as a member does that waits for its switch. Otherwise each confirmation
// would take all leaves out at once, for as long as the module takes to arrive and to compile.
const LeafTurn = time.Minute

// Inherit takes what [Member.ForLeaves] has returned on the parent, or nil if that passes nothing
// on. pushed says that the leaf has had the parent's former versions on the same connection.
func (m *Member) Inherit(text []byte, pushed bool) error {
	told := heritage{Filters: map[string]wanted{}}
	if text != nil {
		if err := json.Unmarshal(text, &told); err != nil {
			return err
		}
	}
	for _, w := range told.Filters {
		if !w.valid() {
			return errNoVersion
		}
	}
	m.inheriting.Lock()
	defer m.inheriting.Unlock()
	m.adopt(&told, pushed)
	m.disowned = false
	return nil
}

// Disown says that the members may be others than those whose sequences the leaf has. Their
// versions may have come already or come next, so the leaf takes both as they are.
func (m *Member) Disown() {
	m.inheriting.Lock()
	defer m.inheriting.Unlock()
	m.mu.Lock()
	told := m.told
	m.mu.Unlock()
	if m.disowned = true; told != nil {
		m.adopt(told, false)
	}
}

func (m *Member) adopt(told *heritage, pushed bool) {
	for name, w := range told.Filters {
		if err := m.keep(name, func(k *kept) bool { return m.adoptLocked(name, k, w, pushed) }); err != nil {
			m.log.Error("plugins: the wanted version is not on this disk", "plugin", name, "err", err)
		}
	}
	m.mu.Lock()
	m.told, m.unsure = told, false
	m.mu.Unlock()
	m.Retry()
}

// adoptLocked puts the parent's version in the leaf's register, unless that has a newer one from
// another parent. The sequence of the leaf's own rollouts says nothing about that of the members.
func (m *Member) adoptLocked(name string, k *kept, w wanted, pushed bool) (changed bool) {
	// Members that were restored from a backup count on from an earlier sequence, but at a later time.
	newer := w.after(k.Wanted) || w.began() > k.Wanted.began()
	replaces := newer || m.disowned && w.Rollout != k.Wanted.Rollout
	switch {
	case k.Follows && !replaces:
		return false
	case w.Sequence == 0: // The leaf's own version goes on until the members deploy their first.
		w.Version = k.Wanted.Version
	case k.Runs != w.Version: // The former files stay, so that a rollback needs no download.
		w.Earlier = []version{k.Runs}
	}
	k.Wanted, k.Follows = w, true
	if _, hasTurn := m.turns[name]; pushed && !hasTurn && !m.lagging(name) {
		m.turns[name] = time.Now().Add(LeafTurn)
		m.reviewAfterLocked(LeafTurn)
	}
	return true
}

func (m *Member) reviewAfterLocked(pause time.Duration) {
	if m.ctx.Err() == nil {
		m.wg.Go(func() {
			if retry.Sleep(m.ctx, pause) == nil {
				m.review()
			}
		})
	}
}

// followsLocked reports whether the node is a leaf that gets the versions of a plugin from above.
func (m *Member) followsLocked(name string) bool {
	if m.told == nil {
		return m.options.Parent != nil && m.kept[name].Follows
	}
	_, named := m.told.Filters[name]
	return named
}

// checkOwn returns an error if the versions of a plugin are not this node's to choose.
func (m *Member) checkOwn(name string) error {
	if m.options.Parent == nil {
		return nil
	}
	where := "a member"
	if member := m.options.Parent.Member(); member != "" {
		where += ", such as " + member
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case name == registry.ConfigRollout:
		return fmt.Errorf("this node is a leaf, which reloads only itself: leave out --cluster, or send the command to the admin port of %s", where)
	case m.followsLocked(name):
		return fmt.Errorf("this node is a leaf, which gets the versions of %s from its parent: send the command to the admin port of %s", name, where)
	case m.unsure:
		return fmt.Errorf("this node is a leaf that has not heard from its parent yet: send the command to the admin port of %s", where)
	}
	return nil
}

// downloadFromParent returns the files of a version.
func (m *Member) downloadFromParent(ctx context.Context, v version) (*files, error) {
	var f files
	for i, name := range fileNames {
		var err error
		if f[i], err = m.readFromParent(ctx, string(v)+"/"+name); err != nil {
			return nil, err
		}
	}
	if f.version() != v {
		return nil, errDamaged
	}
	return &f, nil
}

// readFromParent has no time limit for the bytes, which may need minutes on a slow link. The
// link itself notices a parent that is gone.
func (m *Member) readFromParent(ctx context.Context, name string) ([]byte, error) {
	opening, cancel := context.WithTimeout(ctx, stageLimit)
	defer cancel()
	file, err := m.options.Parent.Open(opening, name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	defer context.AfterFunc(ctx, func() { file.Close() })()
	text, err := io.ReadAll(io.LimitReader(file, artifact.MaxModule+1))
	if err != nil {
		return nil, errors.New("the transfer broke off")
	}
	return text, nil
}
