package acme

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/internal/testkit"
)

const (
	day  = 24 * time.Hour
	shop = "shop.example"
)

// A ledger is an authority in simulated time, which notes the orders. The tests of e2e have a real one.
type ledger struct {
	root *testkit.Certificate

	mu       sync.Mutex        // protects the fields below
	orders   []string          // their names
	replaced *x509.Certificate // by the last order
	validate func(ctx context.Context, c challenge) error
	down     bool
	unwanted bool
}

func newLedger(t *testing.T) *ledger { return &ledger{root: testkit.NewAuthority(t, "root")} }

func (l *ledger) set(change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change()
}

func (l *ledger) placed() (n int) {
	synctest.Wait()
	l.set(func() { n = len(l.orders) })
	return n
}

func (l *ledger) issue(ctx context.Context, _ Domain, r *x509.CertificateRequest, replaced *x509.Certificate, present func(challenge)) ([]byte, error) {
	l.mu.Lock()
	if l.down {
		l.mu.Unlock()
		return nil, &failure{What: "it is down", Remedy: "wait", free: true}
	}
	l.orders, l.replaced = append(l.orders, r.DNSNames...), replaced
	c, validate := challenge{Token: fmt.Sprint("token", len(l.orders)), Response: rand.Text()}, l.validate
	l.mu.Unlock()
	if present(c); validate != nil {
		if err := validate(ctx, c); err != nil {
			return nil, &failure{What: err.Error(), Remedy: "mend it"}
		}
	}
	template := &x509.Certificate{DNSNames: r.DNSNames, NotBefore: time.Now(), NotAfter: time.Now().Add(90 * day)}
	der, err := x509.CreateCertificate(rand.Reader, template, l.root.TLS.Leaf, r.PublicKey, l.root.TLS.PrivateKey)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), err
}

func (l *ledger) wantsRenewal(context.Context, *x509.Certificate) (wants bool) {
	l.set(func() { wants, l.unwanted = l.unwanted, false })
	return wants
}

func (l *ledger) close() {}

func neverValid(context.Context, challenge) error { return errors.New("it leads elsewhere") }

func setupIn(dir string) Setup {
	return Setup{Options: Options{Directory: "https://127.0.0.1:1/dir"}, Dir: dir, Logger: slog.New(slog.DiscardHandler)}
}

// start returns a keeper that the test may close before its end.
func (l *ledger) start(t *testing.T, s Setup, names ...string) *Keeper {
	t.Helper()
	k, err := New(s)
	if err != nil {
		t.Fatal(err)
	}
	k.open = func() issuer { return l }
	t.Cleanup(k.Close)
	keep(k, names...)
	return k
}

func keep(k *Keeper, names ...string) {
	var domains []Domain
	for _, name := range names {
		domains = append(domains, Domain{Name: name})
	}
	k.Keep(domains)
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func onlyFault(t *testing.T, k *Keeper, kind fault.Kind) string {
	t.Helper()
	faults := k.Faults(time.Now())
	if len(faults) != 1 || faults[0].Kind != kind || faults[0].Subject != shop {
		t.Fatalf("got %+v, want one fault of the kind %s", faults, kind)
	}
	return faults[0].Text
}

// A network connects members. One without an answer is down.
type network struct {
	mu      sync.Mutex // protects the fields below
	answers [3]func(from uint64, request []byte) []byte
	carried []byte
}

func (n *network) connect(id int, answer func(uint64, []byte) []byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.answers[id] = answer
}

// join starts a member that is connected from then on.
func (n *network) join(t *testing.T, l *ledger, id int, names ...string) *Keeper {
	s := setupIn(t.TempDir())
	s.Cluster = member{n, uint64(id)}
	k := l.start(t, s)
	n.connect(id, k.Answer)
	keep(k, names...)
	return k
}

type member struct {
	*network
	id uint64
}

func (m member) Synced() bool { return true }

func (m member) Peers() (peers []ownership.Peer) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, answer := range m.answers {
		if uint64(id) != m.id {
			peers = append(peers, ownership.Peer{ID: uint64(id), Connected: answer != nil})
		}
	}
	return peers
}

func (m member) Call(_ context.Context, to uint64, request []byte) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.answers[to] == nil {
		return nil, errors.New("no connection")
	}
	answer := m.answers[to](m.id, request)
	m.carried = append(append(m.carried, request...), answer...)
	return answer, nil
}
