package simulation

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/registry"
)

// A world is everything that one seed runs.
type world struct {
	t       *testing.T
	source  *source
	front   *front       // takes the place of source; nil: none
	freezes *freezeModel // nil: the nodes have no history and no freezes
	net     *network
	judge   *judge
	logger  *slog.Logger // of all caches; nil: none

	leafReads *registry.Reads        // the rules of the leaf's token; nil: it has none
	line      *link.Line             // between the leaf and its parent; nil: there is none
	heritage  atomic.Pointer[[]byte] // what the leaf has last learned of the registries
	offers    atomic.Int64           // the calls with which members have offered each other responses
	recalls   atomic.Int64           // the questions with which replicas have fetched what was offered
	sent      atomic.Int64           // the bytes of offers, and of the bodies that members have given each other
}

func newWorld(t *testing.T, kind Kind, members uint64, names []string) *world {
	w := &world{t: t, source: newSource(kind, 0), judge: newJudge(kind, names), net: &network{leaf: &node{name: "the leaf", disk: vfs.NewCrashableMem()}}}
	for id := range members {
		w.net.members = append(w.net.members, newMember(id+1))
	}
	return w
}

func newMember(id uint64) *node {
	return &node{name: fmt.Sprint("member ", id), id: id, disk: vfs.NewCrashableMem()}
}

// Run runs the script of a seed, and fails the test at the first wrong answer.
func Run(t *testing.T, seed uint64) {
	synctest.Test(t, func(t *testing.T) {
		rng, kind := rand.New(rand.NewPCG(seed, 0)), Kinds[seed%uint64(len(Kinds))]
		w := newWorld(t, kind, 3, names)
		if rng.IntN(3) > 0 && !kind.can.Exact { // the body of so large a response would be a file
			w.source = newSource(kind, padding)
		}
		defer w.close()
		(&script{world: w, rng: rng}).play()
		if story := w.judge.verdict(); story != "" {
			t.Errorf("seed %d, source %s:\n%s", seed, kind, story)
		}
	})
}

func (w *world) nodes() []*node { return append([]*node{w.net.leaf}, w.net.members...) }

func (w *world) close() {
	for _, n := range w.nodes() {
		if n.running != nil {
			w.stop(n, nil)
		}
	}
}

// must fails the test if the simulation itself cannot go on.
func (w *world) must(err error) {
	if err != nil {
		w.t.Helper()
		w.t.Error(err)
	}
}
