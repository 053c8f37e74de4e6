package torture

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/store"
)

// TestFaults makes a node's disk fail, in real time. While the node runs,
// operations fail or hang. While it does not run, files are damaged. The node
// must stay alive, and answer what it has in memory. It must not acknowledge an
// invalidation that is not on disk. Once the disk works again and the node has
// restarted, everything that was acknowledged must still be known.
func TestFaults(t *testing.T) {
	before := runtime.NumGoroutine()
	deaths, excused := 0, map[string]bool{}
	runs(t, shareFaults, 1, func(t *testing.T, r *run) {
		earlier := unclosedTables()
		f := newFaulty(r)
		if err := f.run(); err != nil {
			f.inj.heal()
			f.node.stop()
			r.fail(t, "%v%s", err, f.story())
		}
		died := f.deaths()
		deaths += died
		if hits := int(f.inj.hits.Load()); died > 0 || hits > 0 {
			now := unclosedTables()
			// Some of the closed ones end only a moment later.
			for end := time.Now().Add(20 * time.Second); died == 0 && len(now)-len(earlier) > hits && time.Now().Before(end); now = unclosedTables() {
				time.Sleep(10 * time.Millisecond)
			}
			for id := range now {
				excused[id] = !earlier[id] || excused[id]
			}
			if n := len(now) - len(earlier); died == 0 && n > hits {
				t.Errorf("%d tables were not closed, after %d faults", n, hits)
			}
		}
	})
	// The goroutines of a dead directory cannot be ended, and nobody can wait
	// for them.
	most := before + deaths*goroutinesOfADeath
	end := time.Now().Add(20 * time.Second)
	left := func() int {
		n := runtime.NumGoroutine()
		for id := range unclosedTables() {
			if excused[id] {
				n--
			}
		}
		return n
	}
	for left() > most {
		if time.Now().After(end) {
			t.Fatalf("%d goroutines run, %d did before; %d directories died\n%s", runtime.NumGoroutine(), before, deaths, stacks())
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Logf("%d goroutines are left of %d directories that died", runtime.NumGoroutine()-before, deaths)
}

// unclosedTables returns the numbers of the goroutines that watch over writes
// of Pebble's tables. If Pebble fails to write a table, it does not close it,
// and the goroutine stays.
func unclosedTables() map[string]bool {
	ids := map[string]bool{}
	for stack := range strings.SplitSeq(string(stacks()), "\n\n") {
		if strings.Contains(stack, "created by github.com/cockroachdb/pebble/v2/vfs.(*diskHealthCheckingFile).startTicker") {
			id, _, _ := strings.Cut(stack, " [")
			ids[id] = true
		}
	}
	return ids
}

// stacks returns the stacks of all goroutines.
func stacks() []byte {
	for size := 1 << 20; ; size *= 2 {
		buf := make([]byte, size)
		if n := runtime.Stack(buf, true); n < size {
			return buf[:n]
		}
	}
}

// goroutinesOfADeath is how many goroutines a dead directory may leave:
// Pebble's own, one for each file that is watched for slowness, and those that
// are blocked.
const goroutinesOfADeath = 40

// A faulty is a node on a disk that fails.
type faulty struct {
	r       *run
	inj     *injector
	mem     *vfs.MemFS
	said    *said
	witness *witness
	node    *node
	id      uint64 // the node's id
	log     lockedBuffer
	wounded bool // at a start, a directory could not be read
	lost    bool // a file was lost, and nothing says what was in it
	acks    []acknowledgement
	steps   []string
}

// An acknowledgement is an acknowledged invalidation, with the directory that
// was in use.
type acknowledgement struct {
	inv       registry.Invalidation
	directory uint32
}

func newFaulty(r *run) *faulty {
	f := &faulty{r: r, inj: &injector{rng: r.random(1)}, mem: vfs.NewCrashableMem(), said: newSaid(), node: &node{stopped: true}}
	f.witness = newWitness(f.said, hasty)
	return f
}

// deaths returns how many directories were given up. That includes some that
// were not in use yet, or that were being closed.
func (f *faulty) deaths() int { return strings.Count(f.log.String(), "a directory has failed") }

func (f *faulty) note(format string, args ...any) {
	f.steps = append(f.steps, fmt.Sprintf(format, args...))
}

func (f *faulty) story() string {
	s := ""
	for _, step := range f.steps[max(0, len(f.steps)-60):] {
		s += "\n  " + step
	}
	log := f.log.String()
	return s + "\nlog:\n" + log[max(0, len(log)-6000):]
}

func (f *faulty) start() error {
	f.witness.restarted()
	u := setup{fs: errorfs.Wrap(newDisk(f.mem).FS, errorfs.InjectorFunc(f.inj.sees)), source: f.witness, memory: 64 << 20,
		verify: 10 * time.Millisecond, change: func(o *store.Options) {
			o.Stall, o.Reopen = 100*time.Millisecond, 5*time.Millisecond
			keepLogIn(o, &f.log)
		}}
	n, err := u.start()
	if err != nil {
		return err
	}
	f.node = n
	if id := n.store.Node(); id != f.id {
		f.note("node %x", id)
		f.id = id
		f.witness.forget() // the node's numbers were lost together with its id
	}
	return nil
}

// stop stops the node, or kills it. After a kill, unsynced data may be gone.
func (f *faulty) stop(kill bool) error {
	mem := f.mem
	if kill {
		mem = newDisk(f.mem).crash(pick(f.r.rng, percents[:]), f.r.rng)
	}
	err := f.node.stop()
	f.mem = mem
	if kill {
		return nil // the disk may prevent an orderly end
	}
	return err
}

func (f *faulty) run() error {
	if err := f.start(); err != nil {
		return err
	}
	for _, name := range names {
		f.said.put(name, 1<<10)
	}
	if err := f.live(20); err != nil {
		return err
	}
	for range 1 + f.r.rng.IntN(3) {
		var err error
		if f.r.rng.IntN(3) == 0 {
			err = f.damage(pick(f.r.rng, wounds))
		} else {
			err = f.suffer(pick(f.r.rng, faults))
		}
		if err != nil {
			return err
		}
		if err := f.live(20); err != nil {
			return err
		}
	}
	return f.afterwards()
}

// live makes n things happen.
func (f *faulty) live(n int) error {
	for range n {
		d := nextDeed(f.r.rng, 16<<10)
		d.pause /= hasty.pace
		f.note("%s", d)
		if err := f.do(d); err != nil {
			return fmt.Errorf("%s: %w", d, err)
		}
	}
	return nil
}

func (f *faulty) do(d *deed) error {
	switch {
	case f.said.befall(d):
		return nil
	case d.kind == "invalidate":
		return f.invalidate(d.inv)
	}
	must := f.witness.has(d.name) && f.witness.fetched(d.name)
	_, bad, err := f.node.look(f.witness, d.name)
	summary.add(f.r.test, "lookups", tally{checked: 1})
	switch {
	case bad != "":
		return errors.New(bad)
	case must && err != nil && f.witness.has(d.name):
		return fmt.Errorf("Lookup(%s) = %w, though it is in memory; %s", d.name, err, f.node.holds(d.name))
	}
	return nil
}

func (f *faulty) invalidate(inv registry.Invalidation) error {
	before := f.node.store.Directory()
	err := f.node.invalidate(f.witness, &inv)
	f.note("  = %s %v", inv.ID(), err)
	switch {
	case errors.Is(err, registry.ErrNotDurable):
		return nil
	case err != nil:
		return err
	}
	if after := f.node.store.Directory(); before == after {
		f.acks = append(f.acks, acknowledgement{inv, before})
	}
	return nil
}

func (f *faulty) lookAtAll() error {
	for _, name := range names {
		if _, bad, _ := f.node.look(f.witness, name); bad != "" {
			return errors.New(bad)
		}
		summary.add(f.r.test, "lookups", tally{checked: 1})
	}
	return nil
}

// afterwards restarts the node on a disk that works again, at first without the
// registry.
func (f *faulty) afterwards() error {
	f.note("the last restart")
	if err := f.stop(f.r.rng.IntN(2) == 0); err != nil {
		return err
	}
	if err := f.start(); err != nil {
		return err
	}
	f.said.setDown(true)
	if err := f.lookAtAll(); err != nil {
		return fmt.Errorf("registry down: %w", err)
	}
	f.said.setDown(false)
	if err := f.node.healed(f.witness); err != nil {
		return err
	}
	if err := f.recover(); err != nil {
		return err
	}
	if err := f.checkJournal(); err != nil {
		return err
	}
	return f.stop(false)
}

// checkJournal checks that the journal still has the acknowledged
// invalidations, because peers may ask for them. Those in a damaged directory
// may be missing if everything was raised.
func (f *faulty) checkJournal() error {
	s := f.node.store
	kept := map[string]bool{}
	raisedAll := false
	err := s.Generations(func(w registry.Selector, m registry.Mode, _ registry.Position) {
		raisedAll = raisedAll || w.All && m >= registry.ModeVerify
	})
	if err != nil {
		return err
	}
	err = s.Epochs(func(e store.EpochState) bool {
		err = s.Range(e.Origin, e.Epoch, 1, func(_ uint64, raw []byte) bool {
			if inv, bad := registry.ParseInvalidation(raw); bad == nil {
				kept[inv.ID()] = true
			}
			return true
		})
		return err == nil
	})
	if err != nil {
		return err
	}
	for _, a := range f.acks {
		if !kept[a.inv.ID()] && !(f.wounded && raisedAll) && !f.lost {
			return fmt.Errorf("%s, acknowledged in directory %d, is not in the journal of directory %d", a.inv.ID(), a.directory, s.Directory())
		}
	}
	summary.add(f.r.test, "journal records", tally{checked: len(f.acks)})
	return nil
}
