package link_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// A parent is a real one on the loopback. As a member, it knows the others in peers.
// Each token that does not begin with "bad" is valid, and is its own name.
type parent struct {
	*link.Parent
	recorder
	unsynced atomic.Bool
	tokens   sync.Map // that it was shown
	peers    sync.Map // *parent by id
	reads    *registry.Reads
}

func (p *parent) Synced() bool { return !p.unsynced.Load() }

func (p *parent) Peers() (list []ownership.Peer) {
	for id := range p.peers.Range {
		list = append(list, ownership.Peer{ID: id.(uint64), Name: fmt.Sprint("member-", id), Connected: true})
	}
	return list
}

func (p *parent) Call(ctx context.Context, id uint64, request []byte) ([]byte, error) {
	other, _ := p.peers.Load(id)
	return other.(*parent).Answer(ctx, request), nil
}

func (p *parent) admit(_ netip.Addr, token string) (*access.Pass, error) {
	p.tokens.Store(token, true)
	if strings.HasPrefix(token, "bad") {
		return nil, errors.New("no such token")
	}
	return &access.Pass{
		Token: token, Anonymous: token == "", Invalidate: token == "admin", Reads: p.reads,
		Allowed: context.Background(), Release: func() {}, Audit: func(_, _, _ string, _ error) {},
	}, nil
}

func policy() link.Policy {
	return link.Policy{LeavesOptions: link.LeavesOptions{Listen: "127.0.0.1:0", Tokens: []string{"edge", "good", "admin", "reader", "secret", "a", "b", "c"}, Max: 100}, Loopback: true}
}

func openParent(t *testing.T, name string, change ...func(*parent, *link.ParentSetup)) *parent {
	t.Helper()
	p := &parent{}
	o := link.ParentSetup{
		Self: link.Self{Name: name}, Policy: policy(), Handler: &p.recorder, Admit: p.admit, Members: p,
		Draining: func() bool { return false }, Logger: slog.New(slog.DiscardHandler),
	}
	for _, f := range change {
		f(p, &o)
	}
	var err error
	if p.Parent, err = link.OpenParent(o); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p
}

func below(l *leaf) func(*parent, *link.ParentSetup) {
	return func(_ *parent, o *link.ParentSetup) { o.Above = l.Leaf }
}

type leaf struct {
	*link.Leaf
	recorder
}

func dialing(addresses ...string) link.ParentOptions { return link.ParentOptions{Address: addresses} }

func withToken(t *testing.T, o link.ParentOptions, token string) link.ParentOptions {
	o.TokenFile = filepath.Join(t.TempDir(), "token")
	testkit.WriteFile(t, o.TokenFile, token+"\n")
	return o
}

func newLeaf(t *testing.T, name string, options link.ParentOptions, change ...func(*link.LeafSetup)) *leaf {
	t.Helper()
	l := &leaf{}
	o := link.LeafSetup{
		Self: link.Self{Name: name, Version: "1"}, Options: options, Handler: &l.recorder, Logger: slog.New(slog.DiscardHandler),
		Synced: func() bool { return true }, Report: func() link.Report { return link.Report{Synced: true} },
	}
	for _, f := range change {
		f(&o)
	}
	var err error
	if l.Leaf, err = link.NewLeaf(o); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return l
}

func openLeaf(t *testing.T, name string, options link.ParentOptions, change ...func(*link.LeafSetup)) *leaf {
	t.Helper()
	l := newLeaf(t, name, options, change...)
	l.Open()
	return l
}

func (l *leaf) awaitParent(t *testing.T, name string) {
	t.Helper()
	testkit.Eventually(t, "the parent "+name, func() error {
		if s := l.Status(); s.Name != name {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
}

func (l *leaf) awaitProblem(t *testing.T, want string) {
	t.Helper()
	testkit.Eventually(t, want, func() error {
		if s := l.Status(); s.Connected || !strings.Contains(s.Problem, want) {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
}
