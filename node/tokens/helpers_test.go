package tokens

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// A cluster has members that call each other in memory. A member's ID is the letter that is its name.
type cluster struct {
	t       *testing.T
	members sync.Map // *member by name
}

type member struct {
	*Keeper // nil: it is of a release without this package
	cluster *cluster
	name    string
	file    string
	down    bool
}

func token(section, name, secret string) Token {
	return Token{Section: section, Name: name, SHA256: hashOf(secret), Rules: section == Admin, ForLeaves: name == "leaf", SaveSuccessor: name == "leaf"}
}

var usual = []Token{token(HTTP, "leaf", "first"), token(HTTP, "client", "reads"), token(Admin, "admin", "rules")}

func newCluster(t *testing.T, names ...string) *cluster {
	c := &cluster{t: t}
	for _, name := range names {
		c.start(name, filepath.Join(t.TempDir(), "tokens.json"), usual)
	}
	return c
}

func (c *cluster) start(name, file string, configured []Token) {
	m := &member{cluster: c, name: name, file: file}
	var err error
	m.Keeper, err = Load(Options{
		Node: name, File: file, Members: m, Changed: func() {}, Logger: slog.New(slog.DiscardHandler),
		Leaves: func(string) []registry.TokenLeaf { return nil },
	}, configured)
	if err != nil {
		c.t.Fatal(err)
	}
	c.members.Store(name, m)
	m.Open()
	c.t.Cleanup(m.Close)
	pass(2 * time.Second)
}

func (c *cluster) at(name string) *member {
	m, _ := c.members.Load(name)
	return m.(*member)
}

func (c *cluster) stop(name string) {
	m := c.at(name)
	m.Close()
	c.members.Store(name, &member{name: name, file: m.file, down: true})
	pass(time.Second)
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (m *member) Synced() bool { return true }

func (m *member) Peers() (list []ownership.Peer) {
	for _, other := range m.cluster.members.Range {
		if o := other.(*member); o.name != m.name {
			list = append(list, ownership.Peer{ID: uint64(o.name[0]), Name: o.name, Connected: !o.down})
		}
	}
	return list
}

func (m *member) Call(_ context.Context, id uint64, request []byte) ([]byte, error) {
	switch other := m.cluster.at(string(rune(id))); {
	case other.down:
		return nil, errors.New("no connection")
	default:
		return other.Answer(uint64(m.name[0]), request), nil
	}
}

func (m *member) do(action, name string) registry.TokenReport {
	t := m.cluster.t
	t.Helper()
	report, err := m.Do(t.Context(), name, registry.TokenStep{Action: action})
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func (m *member) refuses(name string, step registry.TokenStep, want string) {
	t := m.cluster.t
	t.Helper()
	if _, err := m.Do(t.Context(), name, step); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%s %s: %v, want %q", step.Action, name, err, want)
	}
}

// accept says for each secret whether all members that run must accept it, or none.
func (c *cluster) accept(secrets map[string]bool) {
	c.t.Helper()
	for _, each := range c.members.Range {
		for secret, want := range secrets {
			if m := each.(*member); m.Keeper != nil && m.Accepts(secret) != want {
				c.t.Errorf("%s accepts %s: %v", m.name, secret, !want)
			}
		}
	}
}
