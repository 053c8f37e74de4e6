package e2e_test

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// again starts the node again, with the data that it left on disk.
func (n *node) again() *node {
	n.t.Helper()
	return startAt(n.t, n.Program, n.config, n.args...)
}

// dataDir returns the node's data directory, if the configuration does not name
// another one.
func (n *node) dataDir() string { return filepath.Join(filepath.Dir(n.config), "data") }

// stored returns the state of the store, from the node's status.
func (n *node) stored() *diskState {
	n.t.Helper()
	a := n.ask(http.MethodGet, "/v1/status", "")
	if a.Store == nil {
		n.t.Fatalf("no store in the node's status: %v", a)
	}
	return a.Store
}

// awaitStored waits until ok accepts the state of the store.
func (n *node) awaitStored(what string, ok func(*diskState) bool) {
	n.t.Helper()
	testkit.Eventually(n.t, what, func() error {
		if d := n.stored(); !ok(d) {
			return fmt.Errorf("the store is %+v", *d)
		}
		return nil
	})
}

// invalidates sends an invalidation, which the node must acknowledge.
func (n *node) invalidates(body object) {
	n.t.Helper()
	if a := n.ask(http.MethodPost, "/v1/invalidate", text(body)); a.status != http.StatusOK {
		n.t.Fatalf("invalidate %v: %v", body, a)
	}
}

// invalidatesAtLast repeats an invalidation until the node acknowledges it. If
// a slow disk does not confirm an invalidation in time, the answer asks the
// client to repeat it.
func (n *node) invalidatesAtLast(body object) {
	n.t.Helper()
	testkit.Eventually(n.t, "invalidate "+text(body), func() error {
		switch a := n.ask(http.MethodPost, "/v1/invalidate", text(body)); a.status {
		case http.StatusOK:
			return nil
		case http.StatusServiceUnavailable:
			return fmt.Errorf("%v", a)
		default:
			n.t.Fatalf("%v", a)
			return nil
		}
	})
}

// text returns an object as JSON.
func text(o object) string {
	b, err := json.Marshal(o)
	if err != nil {
		panic(err) // only a mistake in a test leads here
	}
	return string(b)
}

// A ledger is a registry that numbers its answers. The number in a node's
// answer therefore tells when the node fetched it. A ledger has a record for
// every name.
type ledger struct {
	t       *testing.T
	address string
	began   time.Time // no node has asked it before
	padding int       // number of random characters in each record

	mu     sync.Mutex // protects the fields below
	server *http.Server
	asked  []time.Time // when each answer was given; the index is the answer's number
}

func newLedger(t *testing.T) *ledger {
	t.Helper()
	l := &ledger{t: t, address: testkit.Address(t), began: time.Now()}
	l.up()
	t.Cleanup(l.down)
	return l
}

// up starts the registry, always on the same address.
func (l *ledger) up() {
	l.t.Helper()
	listener := testkit.Listen(l.t, l.address)
	server := &http.Server{Handler: l}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.server = server
	go func() { _ = server.Serve(listener) }() // ends with down
}

// down stops the registry, and cuts all open connections.
func (l *ledger) down() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.server != nil {
		_ = l.server.Close() // no test needs the rest of an answer
	}
	l.server = nil
}

// last returns the number of the newest answer, or -1 if there is none.
func (l *ledger) last() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.asked) - 1
}

// at returns when the answer with this number was given.
func (l *ledger) at(number int) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.asked[number]
}

func (l *ledger) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := r.URL.Path[strings.LastIndexByte(r.URL.Path, '/')+1:]
	l.mu.Lock()
	number := len(l.asked)
	l.asked = append(l.asked, time.Now())
	l.mu.Unlock()
	padding := ""
	if l.padding > 0 {
		padding = noise(l.padding)
	}
	w.Header().Set("Content-Type", "application/json")
	// This JSON is written by hand, because an encoder looks at each byte,
	// which is slow with the race detector.
	fmt.Fprintf(w, `{"name": %q, "tags": [%q], "instances": [{"id": "one", "address": "10.2.0.1", "port": 80, "metadata": {"number": "%d", "padding": "`,
		name, tagOf(name), number)
	io.WriteString(w, padding)
	io.WriteString(w, `"}}]}`)
}

// tagOf returns the surrogate key of a name, which depends on the name's last
// digit.
func tagOf(name string) string {
	if (name[len(name)-1]-'0')%2 == 0 {
		return "even"
	}
	return "odd"
}

// noise returns n random characters.
func noise(n int) string {
	at := rand.N(len(static()) - n)
	return static()[at : at+n]
}

// static is the text from which noise takes its parts. The first answer of a
// registry waits until it is made, so it is made of many bytes at a time.
var static = sync.OnceValue(func() string {
	b := make([]byte, 3<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b) // never fails
	return base64.RawURLEncoding.EncodeToString(b)
})

// number returns the number of the ledger's answer that the node has served.
func (a *answer) number() (int, error) {
	if a.status != http.StatusOK || len(a.Instances) != 1 {
		return 0, errors.New(a.String())
	}
	return strconv.Atoi(a.Instances[0].Metadata["number"])
}

// ledgers returns a configuration with two registries, which both ask this
// ledger: left has the names that begin with l, and right those that begin with
// r. Answers live long and are not refreshed ahead, so that the node asks again
// only after an invalidation.
func (l *ledger) ledgers() string {
	const one = `
  - {name: %[1]s, type: httpjson, address: "http://%[2]s", path: "/%[1]s/{name}", services: ["%[3]s*"], rate: 0, retries: 0, timeout: 30s}`
	return loopback + "cache: {ttl: 10m, refresh_ahead: 0%, recheck: {min: 100ms, max: 500ms}}\nregistries:" +
		fmt.Sprintf(one, "left", l.address, "l") + fmt.Sprintf(one, "right", l.address, "r") + "\n"
}

// withoutPorts returns the ledger's configuration without that of the node and its ports.
func (l *ledger) withoutPorts() string { return strings.TrimPrefix(l.ledgers(), loopback) }

// names returns names in four groups, each with this number of names: l0-0,
// l0-1, …, l1-0, …, r0-0, …, r1-0, …
func names(each int) []string {
	var list []string
	for _, group := range []string{"l0", "l1", "r0", "r1"} {
		for i := range each {
			list = append(list, fmt.Sprintf("%s-%d", group, i))
		}
	}
	return list
}

// writing is how long it takes at most until a written entry survives the end
// of the process.
const writing = time.Second

// fills looks up every name once, and waits until all of them are on disk.
func (n *node) fills(names []string) {
	n.t.Helper()
	for _, name := range names {
		if a := n.get("/v1/services/" + name); a.status != http.StatusOK || a.Stale {
			n.t.Fatalf("fill of %s: %v", name, a)
		}
	}
	n.awaitWritten(len(names))
}

// awaitWritten waits until no entry is waiting to be written, and the store has
// at least this number of entries.
func (n *node) awaitWritten(entries int) {
	n.t.Helper()
	testkit.Eventually(n.t, "all are on disk", func() error {
		if wait, d := n.metric("edgecache_cache_disk_pending"), n.stored(); wait > 0 || d.Entries < entries {
			return fmt.Errorf("%v wait, and the store is %+v", wait, *d)
		}
		return nil
	})
	<-time.After(writing)
}

// A question is a lookup whose answer must respect the invalidations so far.
type question struct {
	l     *ledger
	name  string
	floor int // no answer of the ledger up to this number may be served as fresh
	gone  int // no answer of the ledger up to this number may be served at all
}

// put looks the name up and checks the answer. The age in the answer must not
// be lower than the real age, and the answer must respect floor and gone.
// number is the number of the ledger's answer, or -1 if the node served none.
func (q question) put(n *node) (a *answer, number int, err error) {
	sent := time.Now()
	a, err = try(http.MethodGet, n.data+"/v1/services/"+q.name, "")
	if err != nil || a.status != http.StatusOK {
		return a, -1, err
	}
	if number, err = a.number(); err != nil {
		return a, -1, err
	}
	truth := sent.Sub(q.l.at(number)).Milliseconds()
	switch {
	case !a.Stale && number <= q.floor:
		n.t.Errorf("%s: answer %d is served as fresh, an invalidation was acknowledged at %d: %.150s", q.name, number, q.floor, a)
	case number <= q.gone:
		n.t.Errorf("%s: answer %d is served, a hard invalidation was acknowledged at %d: %.150s", q.name, number, q.gone, a)
	case a.AgeMS < truth-agePrecision:
		n.t.Errorf("%s: age %d ms, and answer %d was fetched %d ms ago: %.150s", q.name, a.AgeMS, number, truth, a)
	}
	return a, number, nil
}

// agePrecision is by how many milliseconds the age in an answer may be too low,
// because both ages are rounded to whole milliseconds.
const agePrecision = 2

// dirs returns the store's directories in a data directory, the oldest first.
func dirs(t *testing.T, dataDir string) []string {
	t.Helper()
	list, err := filepath.Glob(filepath.Join(dataDir, "store-??????"))
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(list)
	return list
}

// usage returns how many bytes the files below a directory take on the disk.
// Files that are deleted meanwhile do not count.
func usage(t *testing.T, dir string) (bytes int64) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return ignoreGone(err)
		}
		info, err := d.Info()
		if err != nil {
			return ignoreGone(err)
		}
		bytes += info.Sys().(*syscall.Stat_t).Blocks * 512
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return bytes
}

func ignoreGone(err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}
