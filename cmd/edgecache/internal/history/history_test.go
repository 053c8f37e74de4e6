package history_test

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/history"
	"github.com/edgecache/edgecache/registry"
)

// A member has a history, and stands in for its cache.
type member struct {
	*history.History
	fs    *vfs.MemFS
	room  int64
	lag   time.Duration // since the records were last confirmed
	clock *registry.Clock

	mu      sync.Mutex
	records map[string]*registry.Record
}

func inBubble(t *testing.T, room int64, test func(m *member)) {
	synctest.Test(t, func(*testing.T) {
		m := &member{fs: vfs.NewCrashableMem(), room: room, clock: registry.NewClock(time.Now, 0), records: map[string]*registry.Record{}}
		time.Sleep(30 * 365 * 24 * time.Hour) // indexes count from 2020
		m.open()
		defer func() { m.Close() }()
		test(m)
	})
}

func (m *member) open() {
	m.History = history.New(history.Options{FS: m.fs, Dir: "/history", Keep: time.Hour, Room: func(int64) int64 { return m.room }, Logger: slog.New(slog.DiscardHandler)})
	m.Open(m)
}

func (m *member) crash() {
	left := m.fs.CrashClone(vfs.CrashCloneCfg{RNG: rand.New(rand.NewPCG(1, 1))})
	m.Close()
	m.fs = left
	m.open()
}

func (m *member) Records(registry.FreezeScope) (list []*registry.Entry, _ error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, rec := range m.records {
		list = append(list, &registry.Entry{Key: rec.Key, Record: rec, Verified: time.Now().UnixMilli()})
	}
	return list, nil
}

func (m *member) Healthy() map[string]int {
	sums := map[string]int{}
	list, _ := m.Records(registry.FreezeScope{})
	for _, e := range list {
		sums["r"] += e.Record.Healthy()
	}
	return sums
}

func (m *member) Covers(s registry.Selector, rec *registry.Record) bool {
	return s.Covers(rec.Key, nil)
}
func (m *member) NextIndex() uint64 { return m.clock.Next(0) }

// set gives a service so many instances, or with none deletes it.
func (m *member) set(name string, instances int) {
	key := registry.Key{Registry: "r", Name: name}
	rec := &registry.Record{Key: key, Kind: registry.KindService}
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
	m.mu.Unlock()
	m.Replaced(registry.Entry{Key: key, Record: former, Verified: time.Now().Add(-m.lag).UnixMilli()}, rec)
}

func (m *member) wantAt(t *testing.T, at time.Time, want string) {
	t.Helper()
	list, ok, err := m.At(registry.FreezeScope{Registry: "r"}, at)
	var got []string
	for _, e := range list {
		got = append(got, fmt.Sprint(e.Name, e.Record.Healthy()))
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
			m.wantAt(t, second, "a3 c1")
			m.wantAt(t, time.Time{}, "a4 c1")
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

func TestAServiceCostsOneWriteAMinute(t *testing.T) {
	inBubble(t, 1<<20, func(m *member) {
		m.set("a", 1)
		nextMinute()
		time.Sleep(time.Second / 2) // a count in the middle of a change would write a correction
		m.set("a", 2)
		once := m.bytes()
		for i := range 40 {
			m.set("a", 1+i%2)
			time.Sleep(time.Second)
		}
		if time.Sleep(10 * time.Minute); m.bytes() != once {
			t.Errorf("the files have grown from %d to %d bytes", once, m.bytes())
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
			minutes := m.Minutes("r")
			if got, _ := m.Collapse("r"); !got.At.Equal(stop) || got.Before != 20 || minutes[len(minutes)-5].Healthy != 20 {
				t.Errorf("it stopped at %s, and has %+v and %v", stop, got, minutes)
			}
			time.Sleep(2 * time.Minute)
			m.crash()
		}
	})
}
