package simulation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

func leastMemory(n *node) { roomy(n); n.memory = 1 << 20 }

// reads returns what the members have read since the last call.
func (d disks) reads() (alone, together, batches int) {
	for _, n := range d.net.members {
		alone, together, batches = alone+int(n.readAlone.Swap(0)), together+int(n.readTogether.Swap(0)), batches+int(n.batches.Swap(0))
	}
	return alone, together, batches
}

func TestAJoinAndADeathReadEntriesInBatches(t *testing.T) {
	withDisks(t, 3, leastMemory, func(d disks) {
		d.source.padding = strings.Repeat("x", bodies.LeastFiled/2)
		names := d.fetch("page", 400, 1) // several times what memory holds
		costs := func(event string, happen func()) {
			d.reads()
			happen()
			d.pass(6 * time.Second) // until an absence counts
			d.settle()
			// Up to three members offer an entry, some of them twice, and each offer is looked up at both ends.
			// A replica reads an entry alone only if two members send it at the same time.
			// The scheduler decides how many offers share a call, so only the mean size of a batch is bounded.
			alone, together, batches := d.reads()
			if alone > len(names)/5 || together < len(names) || together > 8*len(names) || batches > together/4 {
				t.Errorf("%s with %d entries: %d were read alone, and %d in %d batches", event, len(names), alone, together, batches)
			}
			d.wantCopies(2, names)
		}
		costs("a join", func() {
			joiner := newMember(4)
			leastMemory(joiner)
			d.net.change(func() { d.net.members = append(d.net.members, joiner) })
			d.start(joiner)
		})
		costs("a death", func() {
			d.halt(d.net.members[0])
			d.net.change(func() { d.net.members = d.net.members[1:] })
		})
	})
}

func TestAReplicaDoesNotReadBackANewResponse(t *testing.T) {
	for _, padding := range []int{100, bodies.LeastFiled, fileBytes} { // the second shrinks too much for a file
		withDisks(t, 3, roomy, func(d disks) {
			d.source.padding = strings.Repeat("x", padding)
			names := d.fetch("page", 12, 1)
			if _, together, _ := d.reads(); together > 0 {
				t.Errorf("%d reads for %d responses of %d bytes", together, len(names), padding)
			}
			d.wantCopies(2, names)
		})
	}
}

func TestAResponseThatMemoryHasLostStillTravelsWithItsOffer(t *testing.T) {
	withDisks(t, 2, leastMemory, func(d disks) {
		first, second := d.net.members[0], d.net.members[1]
		second.slow.Store(true) // so the offers wait, while memory overflows
		var names []string
		for i := 0; len(names) < 80; i++ {
			if name := fmt.Sprint("page", i, "#"); (member{first.running}).Owns(registry.Key{Registry: sourceName, Name: name}) {
				names = append(names, name)
				d.source.put(name, i+1)
				d.get(first, name)
			}
		}
		d.settle()
		second.slow.Store(false)
		if first.readTogether.Load() == 0 || d.recalls.Load() > 0 {
			t.Errorf("%d responses were offered from the disk, and %d were fetched from there", first.readTogether.Load(), d.recalls.Load())
		}
		d.wantCopies(2, names)
	})
}

func TestAMemberLacksOnlyWhatItNeitherHasNorWouldFetch(t *testing.T) {
	withDisks(t, 2, roomy, func(d disks) {
		n := d.net.members[0]
		askFor := func(name string) registry.Ask {
			return registry.Ask{Key: registry.Key{Registry: sourceName, Name: name}, Source: n.running.Fingerprint(sourceName), Younger: -1}
		}
		held, unknown := askFor(d.fetch("page", 1, 1)[0]), askFor("unknown#")
		if n.running.Lacks(held) {
			t.Error("it lacks a response in memory")
		}
		d.restartCleanly(n, time.Second, func() {})
		if n.running.Lacks(held) {
			t.Error("it lacks a response on disk")
		}
		if n.running.Fill(d.t.Context(), unknown) || !n.running.Lacks(unknown) {
			t.Error("it does not lack a response that its disk was searched for")
		}
		if unknown.Younger = time.Hour; n.running.Lacks(unknown) {
			t.Error("it lacks a response that the peer wants fetched")
		}
	})
}
