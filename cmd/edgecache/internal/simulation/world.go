package simulation

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/fleet/link"
)

// A world is everything that one seed runs.
type world struct {
	t      *testing.T
	source *source
	net    *network
	judge  *judge

	line     *link.Line             // between the leaf and its parent; nil: there is none
	heritage atomic.Pointer[[]byte] // what the leaf has last learned of the registries
}

// Run runs the script of a seed, and fails the test at the first wrong answer.
func Run(t *testing.T, seed uint64) {
	synctest.Test(t, func(t *testing.T) {
		rng, kind := rand.New(rand.NewPCG(seed, 0)), Kinds[seed%uint64(len(Kinds))]
		w := &world{t: t, source: newSource(kind, 0), judge: newJudge(kind), net: &network{leaf: &node{name: "the leaf", disk: vfs.NewCrashableMem()}}}
		if rng.IntN(3) > 0 && !kind.can.Exact { // the body of so large a response would be a file
			w.source = newSource(kind, padding)
		}
		for id := range uint64(3) {
			w.net.members = append(w.net.members, &node{name: fmt.Sprint("member ", id+1), id: id + 1, disk: vfs.NewCrashableMem()})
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
