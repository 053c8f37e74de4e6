package history_test

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/edgecache/edgecache/node/history"
	"github.com/edgecache/edgecache/registry"
)

// A member has a history, and stands in for its cache.
type member struct {
	*history.History
	fs    *vfs.MemFS
	room  int64
	lag   time.Duration // since the records were last confirmed
	clock *registry.Clock

	unseen   atomic.Int64
	compared atomic.Int64 // counts the calls of Covers
	isShort  atomic.Bool  // the store needs the rest of the disk
	isFull   atomic.Bool  // writes fail

	mu       sync.Mutex
	records  map[string]*registry.Record
	verified map[string]int64 // of the records that nothing keeps fresh
	notes    map[string]string
}

func inBubble(t *testing.T, room int64, test func(m *member)) {
	synctest.Test(t, func(*testing.T) {
		m := &member{fs: vfs.NewCrashableMem(), room: room, clock: registry.NewClock(time.Now, 0), records: map[string]*registry.Record{}, notes: map[string]string{}}
		time.Sleep(30 * 365 * 24 * time.Hour) // indexes count from 2020
		m.open()
		defer func() { m.Close() }()
		test(m)
	})
}

func (m *member) open() {
	m.History = history.New(history.Options{FS: errorfs.Wrap(m.fs, errorfs.InjectorFunc(m.refuse)), Dir: "/history", Keep: time.Hour, Room: m.room, Spare: m.spare, Notes: m,
		Logger: slog.New(slog.DiscardHandler)})
	m.Open(m)
}

func (m *member) spare() int64 {
	if m.isShort.Load() {
		return -1 << 20
	}
	return 1 << 30
}

func (m *member) refuse(op errorfs.Op) error {
	if m.isFull.Load() && (op.Kind == errorfs.OpCreate || op.Kind == errorfs.OpFileWriteAt) {
		return syscall.ENOSPC
	}
	return nil
}

func (m *member) crash() {
	synctest.Wait()
	left := m.fs.CrashClone(vfs.CrashCloneCfg{RNG: rand.New(rand.NewPCG(1, 1))})
	notes := m.Notes("")
	m.Close()
	m.fs, m.notes = left, notes
	m.open()
}

func (m *member) Notes(string) map[string]string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.notes)
}

func (m *member) SetNotes(notes map[string]string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, text := range notes {
		m.notes[name] = text
		if text == "" {
			delete(m.notes, name)
		}
	}
	return nil
}

func (m *member) Records(_ registry.FreezeScope, visit func(*registry.Entry)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, rec := range m.records {
		visit(&registry.Entry{Key: rec.Key, Record: rec, Verified: cmp.Or(m.verified[rec.Key.Name], time.Now().UnixMilli())})
	}
	return nil
}

func (m *member) ServiceRegistries() []string   { return []string{"r"} }
func (m *member) Unconfirmed(string) (int, int) { return 0, int(m.unseen.Load()) }

func (m *member) Listed(registry.FreezeScope) map[string]bool {
	return map[string]bool{"a": true, "unloaded": true}
}

func (m *member) Normal(key registry.Key) registry.Key {
	return registry.Key{Registry: key.Registry, Name: strings.ToLower(key.Name)}
}

func (m *member) describe(t *testing.T, service string) registry.ServiceHistory {
	t.Helper()
	h := registry.ServiceHistory{Registry: "r", Service: service}
	if err := m.Describe(&h); err != nil {
		t.Fatal(err)
	}
	return h
}

// wantRows compares the last rows, each as changed/healthy.
func (m *member) wantRows(t *testing.T, service, want string) {
	t.Helper()
	var got string
	for _, row := range m.describe(t, service).Minutes {
		got += fmt.Sprintf(" %d/%d", row.Changed, row.Healthy)
	}
	if !strings.HasSuffix(got, " "+want) {
		t.Errorf("the rows of %q are%s, want %s", service, got, want)
	}
}

func (m *member) Covers(s registry.Selector, rec *registry.Record) bool {
	m.compared.Add(1)
	return s.Covers(m.Normal(rec.Key), rec.Tags)
}
func (m *member) NextIndex() uint64 { return m.clock.Next(0) }

// set gives a service so many instances, or with none deletes it.
func (m *member) set(name string, instances int, tags ...string) {
	key := registry.Key{Registry: "r", Name: name}
	rec := &registry.Record{Key: key, Kind: registry.KindService, Tags: tags}
	for i := range instances {
		rec.Instances = append(rec.Instances, registry.Instance{ID: fmt.Sprint(i), Health: registry.HealthPassing, Endpoints: []registry.Endpoint{{Address: "192.0.2.1", Port: 80}}})
	}
	rec.Seal(m.NextIndex())
	m.mu.Lock()
	former := m.records[name]
	if m.records[name] = rec; instances == 0 {
		rec = nil
		delete(m.records, name)
	}
	verified := cmp.Or(m.verified[name], time.Now().Add(-m.lag).UnixMilli())
	delete(m.verified, name)
	m.mu.Unlock()
	m.Replaced(registry.Entry{Key: key, Record: former, Verified: verified}, registry.Entry{Key: key, Record: rec, Verified: time.Now().UnixMilli()})
}

func (m *member) wantAt(t *testing.T, at time.Time, want string) {
	t.Helper()
	list, ok, err := m.At(registry.FreezeScope{Registry: "r"}, at)
	var got []string
	for _, e := range list {
		if e.Record == nil {
			got = append(got, e.Name+"-")
		} else {
			got = append(got, fmt.Sprint(e.Name, e.Record.Healthy()))
		}
	}
	if slices.Sort(got); !ok {
		got = []string{"too early"}
	}
	if err != nil || strings.Join(got, " ") != want {
		t.Errorf("%s ago: got %v, %v; want %s", time.Since(at), got, err, want)
	}
}

func (m *member) bytes() (sum int64) {
	time.Sleep(2 * time.Second)
	names, _ := m.fs.List("/history")
	for _, name := range names {
		if info, err := m.fs.Stat("/history/" + name); err == nil {
			sum += info.Size()
		}
	}
	return sum
}

// nextMinute returns the next full minute, a second after it.
func nextMinute() time.Time {
	at := time.Now().Truncate(time.Minute).Add(time.Minute)
	time.Sleep(time.Until(at) + time.Second)
	return at
}

func TestEachMinuteHasTheRecordsThatWereCurrentThen(t *testing.T) {
	inBubble(t, 1<<20, func(m *member) {
		m.set("a", 1)
		m.set("b", 1)
		first := nextMinute()
		m.set("a", 2)
		m.set("a", 3)
		m.set("b", 0)
		m.set("c", 1)
		second := nextMinute()
		m.set("a", 4)
		time.Sleep(2 * time.Second)
		for range 2 {
			m.wantAt(t, first.Add(-time.Minute), "too early")
			m.wantAt(t, first, "a1 b1")
			m.wantAt(t, second, "a3 b- c1")
			m.wantAt(t, time.Time{}, "a4 b- c1")
			m.crash()
		}
		m.Purge([]registry.Selector{{Key: registry.Key{Name: "a"}}})
		m.crash()
		m.wantAt(t, first, "b1")
		time.Sleep(time.Hour + 2*time.Minute)
		m.wantAt(t, second, "too early")
		if left := m.bytes(); left > 0 {
			t.Errorf("%d bytes have outlasted the hour", left)
		}
	})
}

func TestAChangeThatACrashHasLostIsNotTakenForThePast(t *testing.T) {
	inBubble(t, 1<<20, func(m *member) {
		m.set("a", 9)
		m.set("b", 9)
		before := nextMinute()
		synctest.Wait()
		time.Sleep(time.Millisecond)
		m.set("a", 1)
		m.crash()
		m.wantAt(t, before, "b9")
	})
}

func TestAServiceCostsOneRecordAMinuteAndAnIdleRegistryNothing(t *testing.T) {
	inBubble(t, 1<<20, func(m *member) {
		m.set("a", 500)
		nextMinute()
		m.set("a", 501)
		once := m.bytes()
		for i := range 40 {
			m.set("a", 500+i%2)
			time.Sleep(time.Second)
		}
		busy := m.bytes()
		if time.Sleep(20 * time.Minute); busy > 2*once || m.bytes() != busy {
			t.Errorf("the files have grown from %d to %d and %d bytes", once, busy, m.bytes())
		}
	})
}

func TestADeletionThatIsHeardLateCountsFromItsTime(t *testing.T) {
	inBubble(t, 1<<20, func(m *member) {
		m.set("a", 3)
		existed := nextMinute()
		deleted := time.Now().Add(time.Second)
		former := registry.Entry{Key: m.records["a"].Key, Record: m.records["a"], Verified: time.Now().UnixMilli()}
		gone := nextMinute()
		m.mu.Lock()
		clear(m.records)
		m.mu.Unlock()
		m.Replaced(former, registry.Entry{Key: former.Key, Verified: deleted.UnixMilli()})
		m.set("a", 1)
		m.wantAt(t, existed, "a3")
		m.wantAt(t, gone, "a-")
		m.wantAt(t, nextMinute(), "a1")
	})
}

func TestEachInstanceCountsOnceInAllSpellings(t *testing.T) {
	inBubble(t, 1<<20, func(m *member) {
		for _, name := range []string{"a", "A"} {
			m.set(name, 20)
		}
		m.mu.Lock()
		m.verified = map[string]int64{"A": time.Now().UnixMilli()}
		m.mu.Unlock()
		nextMinute()
		m.set("a", 13)
		between := nextMinute()
		m.set("A", 13)
		m.wantAt(t, between, "a13")
		m.wantRows(t, "a", "0/20 1/13 1/13")
		for range 2 {
			m.wantRows(t, "", "0/20 1/13 0/13")
			if c, ok := m.Collapse("r"); ok || m.describe(t, "").Missing != 1 {
				t.Errorf("got %+v and %+v", c, m.describe(t, ""))
			}
			m.Close()
			m.open()
		}
	})
}

func TestServicesThatTheCacheDropsAreNoCollapse(t *testing.T) {
	inBubble(t, 1<<20, func(m *member) {
		m.set("a", 100)
		m.set("b", 10)
		nextMinute()
		m.set("b", 1)
		m.mu.Lock()
		delete(m.records, "a")
		m.mu.Unlock()
		time.Sleep(11 * time.Minute)
		if c, ok := m.Collapse("r"); ok || m.Healthy("r") != 1 {
			t.Errorf("got %+v with %d instances", c, m.Healthy("r"))
		}
	})
}

func TestAnEstimatedCollapseLastsWhileTheSweepConfirmsIt(t *testing.T) {
	inBubble(t, 1<<20, func(m *member) {
		for i := range 20 {
			m.set(fmt.Sprint("s", i), 5)
		}
		before := nextMinute()
		for i := range 20 {
			m.set(fmt.Sprint("s", i), 0)
			m.unseen.Store(int64(95 - 5*i))
			time.Sleep(time.Minute)
			if c, _ := m.Collapse("r"); c != (history.Collapse{Registry: "r", At: before.UTC(), Before: 100, IsEstimate: i < 19}) {
				t.Fatalf("minute %d: %+v", i, c)
			}
		}
	})
}

func TestALossThatIsConfirmedDoesNotCountTwice(t *testing.T) {
	inBubble(t, 1<<20, func(m *member) {
		m.set("a", 40)
		m.set("b", 40)
		nextMinute()
		m.unseen.Store(60)
		time.Sleep(1500 * time.Millisecond)
		m.set("a", 10)
		m.unseen.Store(30)
		if c, _ := m.Collapse("r"); c.Before != 80 || c.Now != 20 || !c.IsEstimate {
			t.Errorf("got %+v", c)
		}
	})
}

// Release 0.8 has written testdata/0.8. Its services a and b had 20 and 2 instances at the first full minute, in which a
// went to 3, and b was deleted and purged.
func TestTheFilesOfTheLastReleaseOpen(t *testing.T) {
	inBubble(t, 1<<20, func(m *member) {
		m.set("a", 3)
		first := nextMinute()
		nextMinute()
		m.Close()
		m.fs = vfs.NewCrashableMem()
		if _, err := vfs.Clone(vfs.Default, m.fs, "testdata/0.8", "/history"); err != nil {
			t.Fatal(err)
		}
		m.open()
		m.wantAt(t, first, "a20")
		m.wantRows(t, "", "0/22 2/3 0/3")
		if c, _ := m.Collapse("r"); !c.At.Equal(first) || c.Now != 3 {
			t.Errorf("got %+v", c)
		}
	})
}

func TestAFullHistoryDropsItsOldestMinutes(t *testing.T) {
	inBubble(t, 2000, func(m *member) {
		var minutes []time.Time
		for i := range 30 {
			m.set("a", 1+i%2)
			minutes = append(minutes, nextMinute())
		}
		if m.crash(); m.bytes() > m.room {
			t.Errorf("it has %d bytes", m.bytes())
		}
		m.wantAt(t, minutes[0], "too early")
		m.wantAt(t, minutes[28], "a1")
	})
}

func TestAShortageLosesNoHistory(t *testing.T) {
	for _, failsWrites := range []bool{false, true} {
		inBubble(t, 1<<20, func(m *member) {
			m.set("a", 9)
			m.set("b", 9)
			m.set("c", 9)
			first := nextMinute()
			m.set("a", 1)
			m.set("c", 1)
			second := nextMinute()
			m.isShort.Store(!failsWrites)
			m.isFull.Store(failsWrites)
			m.set("b", 0)
			m.Purge([]registry.Selector{{Key: registry.Key{Name: "c"}}})
			nextMinute()
			for range 2 {
				m.wantAt(t, first, "a9 b9")
				m.wantAt(t, second, "a1 b9 c1")
				if c, _ := m.Collapse("r"); c.Before != 27 {
					t.Errorf("the collapse is %+v", c)
				}
				m.isShort.Store(false)
				m.isFull.Store(false)
				time.Sleep(2 * time.Second)
				m.crash()
				time.Sleep(2 * time.Second)
			}
		})
	}
}

func TestAPurgeOnAFullDiskOutlastsACrash(t *testing.T) {
	for _, failsWrites := range []bool{false, true} {
		inBubble(t, 1<<20, func(m *member) {
			m.set("a", 9)
			m.set("b", 9)
			before := nextMinute()
			m.set("a", 1)
			m.set("b", 1)
			time.Sleep(2 * time.Second)
			m.isShort.Store(true)
			m.isFull.Store(failsWrites)
			m.Purge([]registry.Selector{{Key: registry.Key{Name: "a"}}})
			for range 2 {
				m.crash()
				m.wantAt(t, before, "b9")
				nextMinute()
			}
			m.isShort.Store(false)
			m.isFull.Store(false)
			if nextMinute(); len(m.Notes("")) > 0 {
				t.Errorf("the store still has %q", m.Notes(""))
			}
			m.crash()
			m.wantAt(t, before, "b9")
		})
	}
}

func TestAStartRepeatsOnlyThePurgesThatTheFilesLack(t *testing.T) {
	inBubble(t, 1<<20, func(m *member) {
		purge := []registry.Selector{{Key: registry.Key{Name: "a"}}}
		m.set("a", 9)
		first := nextMinute()
		m.set("a", 5)
		m.isFull.Store(true)
		m.Purge(purge)
		notes := m.Notes("")
		m.isFull.Store(false)
		second := nextMinute()
		m.set("a", 1)
		nextMinute()
		_ = m.SetNotes(notes) // as if the crash had lost their deletion
		m.crash()
		m.wantAt(t, first, "")
		m.wantAt(t, second, "a5")
		m.isFull.Store(true)
		m.Purge(purge)
		m.crash()
		m.wantAt(t, second, "")
	})
}

func TestChangesThatFindNoMemoryCostOnlyTheirOwnNames(t *testing.T) {
	inBubble(t, 1<<30, func(m *member) {
		m.set("a", 9)
		m.set("b", 2000)
		before := nextMinute()
		m.set("a", 1)
		time.Sleep(2 * time.Second)
		m.isShort.Store(true)
		for i := range 9 {
			key := registry.Key{Registry: "other", Name: fmt.Sprint(i)}
			rec := &registry.Record{Key: key, Kind: registry.KindService, Document: make([]byte, 1<<20-1<<10)}
			rec.Seal(m.NextIndex())
			m.Replaced(registry.Entry{Key: key, Record: rec}, registry.Entry{Key: key})
		}
		m.set("b", 2)
		nextMinute()
		m.isShort.Store(false)
		if written := m.bytes(); written > 8<<20+1<<12 {
			t.Errorf("%d bytes have waited", written)
		}
		m.set("b", 1)
		m.wantAt(t, before, "a9")
	})
}

func TestACollapseIsTheQuickLossOfOverHalf(t *testing.T) {
	for _, c := range []struct {
		byMinute []int
		before   int // 0: it is none
	}{
		{[]int{20, 20, 1}, 20}, {[]int{20, 14, 9}, 20}, {[]int{20, 1, 1, 1, 1, 1, 1, 1, 1}, 20},
		{[]int{20, 10}, 0}, {[]int{3, 1}, 0}, {[]int{20, 1, 19}, 0}, {[]int{20, 19, 18, 17, 16, 15, 14, 13, 12, 11, 10, 9}, 0},
	} {
		inBubble(t, 1<<20, func(m *member) {
			for _, instances := range c.byMinute {
				m.set("a", instances)
				nextMinute()
			}
			got, ok := m.Collapse("r")
			if got.Before != c.before {
				t.Errorf("%v: got %+v, want %d before", c.byMinute, got, c.before)
			} else if ok {
				m.wantAt(t, got.At, fmt.Sprint("a", c.before))
			}
		})
	}
}

func TestACollapseNamesNoMinuteBeforeItsInstancesCame(t *testing.T) {
	inBubble(t, 1<<20, func(m *member) {
		m.lag = 5 * time.Second // as with a poll, whose last answer is from the minute before
		nextMinute()
		m.set("a", 20)
		nextMinute()
		m.set("a", 1)
		got, ok := m.Collapse("r")
		if !ok {
			t.Fatal("no collapse")
		}
		m.wantAt(t, got.At, "a20")
	})
}

func TestAMemberThatWasDownNamesTheMinuteBeforeItsStop(t *testing.T) {
	inBubble(t, 1<<20, func(m *member) {
		m.set("a", 20)
		nextMinute()
		stop := nextMinute()
		m.Close()
		time.Sleep(10 * time.Minute)
		m.open()
		m.lag = 10 * time.Minute
		m.set("a", 1)
		time.Sleep(10 * time.Second)
		for range 2 {
			minutes := m.describe(t, "").Minutes
			if got, _ := m.Collapse("r"); !got.At.Equal(stop) || got.Before != 20 || minutes[len(minutes)-5].Healthy != 20 {
				t.Errorf("it stopped at %s, and has %+v and %v", stop, got, minutes)
			}
			time.Sleep(2 * time.Minute)
			m.crash()
		}
	})
}
