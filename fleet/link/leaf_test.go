package link_test

import (
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestATokenGoesOnlyToAParentWithTheRightCertificate(t *testing.T) {
	t.Parallel()
	ca, other := testkit.NewAuthority(t, "ours"), testkit.NewAuthority(t, "theirs")
	cert := ca.Issue(t, "core", func(c *x509.Certificate) { c.DNSNames, c.IPAddresses = []string{"core.example.com"}, nil })
	p := openParent(t, "core", func(_ *parent, o *link.ParentSetup) { o.Policy.TLS = link.TLS{Cert: cert.CertFile, Key: cert.KeyFile} })
	bare := openParent(t, "bare")
	for want, o := range map[string]link.ParentOptions{
		"is for [core.example.com], not for 127.0.0.1": {Address: []string{p.Addr()}, CA: ca.CertFile},
		"which this leaf does not trust":               {Address: []string{p.Addr()}, CA: other.CertFile, ServerName: "core.example.com"},
		"it has no certificate":                        {Address: []string{bare.Addr()}, CA: ca.CertFile},
	} {
		openLeaf(t, "leaf", withToken(t, o, "secret")).awaitProblem(t, want)
	}
	for _, p := range []*parent{p, bare} {
		if _, shown := p.tokens.Load("secret"); shown {
			t.Error("a parent got the token")
		}
	}
	right := withToken(t, link.ParentOptions{Address: []string{p.Addr()}, CA: ca.CertFile, ServerName: "core.example.com"}, "bad")
	l := openLeaf(t, "leaf", right)
	l.awaitProblem(t, "it refuses this leaf: no such token")
	testkit.WriteFile(t, right.TokenFile, "good\n")
	l.awaitParent(t, "core")
}

func TestALeafFollowsItsRenewedAuthority(t *testing.T) {
	t.Parallel()
	old, next := testkit.NewAuthority(t, "old"), testkit.NewAuthority(t, "next")
	cert := next.Issue(t, "core")
	p := openParent(t, "core", func(_ *parent, o *link.ParentSetup) { o.Policy.TLS = link.TLS{Cert: cert.CertFile, Key: cert.KeyFile} })
	l := openLeaf(t, "leaf", withToken(t, link.ParentOptions{Address: []string{p.Addr()}, CA: old.CertFile}, "good"))
	l.awaitProblem(t, "which this leaf does not trust")
	testkit.WriteFile(t, old.CertFile, string(next.CertPEM))
	l.awaitParent(t, "core")
}

func TestAParentThatDoesNotKnowLeavesIsCalledOlder(t *testing.T) {
	t.Parallel()
	old, err := transport.New(transport.Options{Listen: "127.0.0.1:0"})
	if err == nil {
		err = old.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	openLeaf(t, "leaf", dialing(old.Addr().String())).awaitProblem(t, "upgrade to 0.9 first")
}

func TestALeafTakesMembersThatItHasNeverMet(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "parent.json")
	if err := os.WriteFile(file, []byte(`{"cluster": ["t1-lost"]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	l := openLeaf(t, "leaf", dialing(openParent(t, "rebuilt").Addr()), func(o *link.LeafSetup) { o.File = file })
	l.awaitParent(t, "rebuilt")
}

func TestALeafMovesFromAParentThatIsNotSyncedOnlyToOneThatIs(t *testing.T) {
	t.Parallel()
	a := openParent(t, "a")
	b := openParent(t, "b", func(p *parent, _ *link.ParentSetup) {
		p.unsynced.Store(true)
		p.peers.Store(uint64(1), a)
	})
	l := openLeaf(t, "leaf", withToken(t, dialing(a.Addr(), b.Addr()), "edge"))
	testkit.Until(t, "a good parent", func() bool { s := l.Status(); return s.Name == "a" && s.Problem == "" })
	connects := l.Connects()
	b.tokens.Clear()
	a.unsynced.Store(true)
	testkit.Until(t, "a look at the other parent", func() bool { _, shown := b.tokens.Load("edge"); return shown })
	b.unsynced.Store(false)
	l.awaitParent(t, "b")
	if more := l.Connects() - connects; more > 1 {
		t.Errorf("%d connections for one move", more)
	}
}

// swallowing passes connections on until dead is set, and then drops what comes back,
// as a NAT does that has lost its entries.
func swallowing(t *testing.T, to string, dead *atomic.Bool) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	t.Cleanup(func() { l.Close(); wg.Wait() })
	wg.Go(func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			out, err := net.Dial("tcp", to)
			if err != nil {
				in.Close()
				continue
			}
			wg.Go(func() { io.Copy(out, in); out.Close(); in.Close() })
			wg.Go(func() {
				b := make([]byte, 4096)
				for n, err := out.Read(b); err == nil && !dead.Load(); n, err = out.Read(b) {
					in.Write(b[:n])
				}
			})
		}
	})
	return l.Addr().String()
}

// silenced returns a leaf whose parent has fallen silent, and another parent, which takes no leaves yet.
func silenced(t *testing.T) (*leaf, *parent) {
	var dead atomic.Bool
	a := openParent(t, "a")
	b := openParent(t, "b", func(p *parent, o *link.ParentSetup) {
		o.Policy.Max = 0
		p.peers.Store(uint64(1), a)
	})
	l := openLeaf(t, "leaf", dialing(swallowing(t, a.Addr(), &dead), b.Addr()))
	testkit.Until(t, "a short round trip", func() bool { // after a stall, the next ping measures again
		s := l.Status()
		return s.Name == "a" && s.RoundTripMS > 0 && s.RoundTripMS < 100
	})
	dead.Store(true)
	return l, b
}

func TestALeafLeavesAParentThatHasFallenSilent(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	l, b := silenced(t)
	testkit.Until(t, "the end of the connection", func() bool { _, _, ends := l.seen(); return len(ends) > 0 })
	b.SetPolicy(policy())
	l.awaitParent(t, "b")
	if _, _, ends := l.seen(); !strings.Contains(fmt.Sprint(ends), "silent for 6s") {
		t.Errorf("the connection ended with %v", ends)
	}
}

func TestALeafWithAQuestionMovesEarlierToAParentThatAnswers(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	l, b := silenced(t)
	b.SetPolicy(policy())
	conns, _, _ := l.seen()
	defer conns[0].Expect()()
	l.awaitParent(t, "b")
	if _, _, ends := l.seen(); !strings.Contains(fmt.Sprint(ends), "a new connection does") {
		t.Errorf("the connection ended with %v", ends)
	}
}

func TestARingOfLeavesSaysSo(t *testing.T) {
	t.Parallel()
	a, b := newLeaf(t, "a", dialing()), newLeaf(t, "b", dialing())
	atA, atB := openParent(t, "a", below(a)), openParent(t, "b", below(b))
	a.SetOptions(dialing(atB.Addr()))
	b.SetOptions(dialing(atA.Addr()))
	a.Open()
	b.Open()
	a.awaitProblem(t, "a ring of leaves (a follows b follows a)")

	a.SetOptions(dialing(openParent(t, "core").Addr()))
	b.awaitParent(t, "a")
	a.SetOptions(dialing(atB.Addr()))
	testkit.Until(t, "the ring of leaves that have had a cluster", func() bool {
		return strings.Contains(a.Status().Problem+b.Status().Problem, "a ring of leaves")
	})
}

func TestLeavesInARowAreLimited(t *testing.T) {
	t.Parallel()
	last, name := openParent(t, "0"), "0"
	for depth := 1; depth <= link.MaxDepth; depth++ {
		l := openLeaf(t, fmt.Sprint(depth), dialing(last.Addr()))
		l.awaitParent(t, name)
		name = fmt.Sprint(depth)
		last = openParent(t, name, below(l))
	}
	openLeaf(t, "deep", dialing(last.Addr())).awaitProblem(t, "at most 4 leaves may be in a row")
}
