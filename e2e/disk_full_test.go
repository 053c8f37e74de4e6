package e2e_test

import (
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// smallDisk mounts a file system of this size until the test ends. Only root may
// do that.
func smallDisk(t *testing.T, bytes int) (string, error) {
	t.Helper()
	if !testkit.Integrating() {
		return "", errNoRoot
	}
	dir := t.TempDir()
	if err := syscall.Mount("edgecache-e2e", dir, "tmpfs", 0, fmt.Sprintf("size=%d", bytes)); err != nil {
		return "", err
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir, nil
}

// needSmallDisk is smallDisk for a test that is skipped without one.
func needSmallDisk(t *testing.T, bytes int) string {
	t.Helper()
	testkit.Integration(t, "root")
	dir, err := smallDisk(t, bytes)
	if err != nil {
		t.Skip("no small file system here to fill, mounting one needs root: ", err)
	}
	return dir
}

// room returns how many bytes are free on a file system.
func room(t *testing.T, dir string) int64 {
	t.Helper()
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		t.Fatal(err)
	}
	return int64(s.Bavail) * s.Bsize
}

// A filler uses up space on a file system, as another program might.
type filler struct {
	t    *testing.T
	file *os.File
	size int64
}

func newFiller(t *testing.T, dir string) *filler {
	t.Helper()
	file, err := os.Create(filepath.Join(dir, "of-another-program"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	return &filler{t: t, file: file}
}

// leave fills the file system until only this number of bytes is free.
func (f *filler) leave(bytes int64) {
	f.t.Helper()
	for take := room(f.t, f.file.Name()) - bytes; take > 0; {
		switch err := syscall.Fallocate(int(f.file.Fd()), 0, f.size, take); {
		case err == nil:
			f.size += take
			take = room(f.t, f.file.Name()) - bytes
		case errors.Is(err, syscall.ENOSPC): // another process took some of the space
			take /= 2
		case !errors.Is(err, syscall.EINTR):
			f.t.Fatal(err)
		}
	}
}

// free gives all of the space back.
func (f *filler) free() {
	f.t.Helper()
	if err := f.file.Truncate(0); err != nil {
		f.t.Fatal(err)
	}
	f.size = 0
}

// exhaust sends invalidations to a node whose disk it keeps full, until the node refuses
// one. They are large, so that the room which the node's log has set aside is soon used up.
func (f *filler) exhaust(n *node) {
	f.t.Helper()
	for i := range 2000 {
		var services []object
		for j := range 50 {
			services = append(services, object{"name": fmt.Sprintf("l-%d-%0200d", i, j)})
		}
		f.leave(0)
		switch a := n.ask(http.MethodPost, "/v1/invalidate", text(object{"services": services, "mode": "hard", "wait": "local", "timeout": "50s"})); {
		case a.status == http.StatusServiceUnavailable && a.Type == "urn:edgecache:not-durable":
			return
		case a.status != http.StatusOK:
			f.t.Fatalf("invalidation %d on a disk without room: %v", i, a)
		}
	}
	f.t.Fatal("20 MB of invalidations on a disk without room were acknowledged")
}

// degraded returns the problems that the node reports in /readyz. The node must
// still be ready.
func (n *node) degraded() string {
	n.t.Helper()
	a := n.get("/readyz")
	if a.status != http.StatusOK {
		n.t.Errorf("readyz: %v", a)
	}
	return strings.Join(a.Degraded, "; ")
}

func TestAFullDisk(t *testing.T) {
	t.Parallel()
	const size = 192 << 20
	disk := needSmallDisk(t, size)
	f := newFiller(t, disk)
	l := newLedger(t)
	dataDir := filepath.Join(disk, "data")
	n := start(t, l.ledgers(), "--set", "node.data_dir="+dataDir)
	all := names(10)
	n.fills(all)
	n.invalidates(object{"services": []object{{"name": "l0-0"}}, "mode": "hard"})
	n.fills(all)

	f.leave(size / 50) // less than store.min_free
	n.awaitStored("the store is full", func(d *diskState) bool { return d.State == "full" })
	if said := n.degraded(); !strings.Contains(said, "full") {
		t.Errorf("degraded: %q, and the disk is full", said)
	}
	// The disk stays full, so a lookup that waited for it would not be answered.
	asked := l.last()
	for _, name := range all[1:] {
		if a := n.get("/v1/services/" + name); a.status != http.StatusOK || a.Stale || l.last() != asked {
			t.Errorf("%s, which is in memory: %v after %d more calls of the registry", name, a, l.last()-asked)
		}
	}
	if a := n.get("/v1/services/l0-new"); a.status != 200 || a.Stale {
		t.Errorf("a new name while the disk is full: %v", a)
	}
	n.invalidates(object{"services": []object{{"name": "l0-1"}}, "mode": "hard"})

	for _, name := range all[10:] { // these have to be fetched again while nothing can be written
		n.invalidates(object{"services": []object{{"name": name}}, "mode": "hard"})
	}
	f.exhaust(n)
	f.leave(0)
	for _, name := range all[2:] {
		if a := n.get("/v1/services/" + name); a.status != 200 || a.Stale {
			t.Errorf("%s on a disk without room: %v", name, a)
		}
	}
	if said := n.degraded(); !strings.Contains(said, "store") {
		t.Errorf("degraded: %q, and nothing can be written", said)
	}
	if a := n.ask(http.MethodPost, "/v1/invalidate", text(object{"services": []object{{"name": "r1-9"}}})); a.status != http.StatusServiceUnavailable {
		t.Errorf("an invalidation on a disk without room: %v", a)
	}

	f.free()
	n.awaitStored("the store is well", func(d *diskState) bool { return d.State == "ok" })
	n.awaits("nothing is degraded", "/readyz", func(a *answer) bool { return a.status == 200 && len(a.Degraded) == 0 })
	newest := l.last()
	n.invalidates(object{"all": true, "mode": "hard"})
	n.fills(all)

	n.Kill()
	l.down()
	n = n.again()
	for _, name := range all {
		question{l, name, newest, newest}.fromDisk(n)
	}
}

var storeFills = flag.Int("store.fills", 3, "how many times its bound is written to a store; from 5 on, the size of a directory that never shrinks is noticed")

// Above store.max_bytes, the store evicts entries, the oldest first. It keeps
// invalidations.
func TestTheStoreKeepsItsBound(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	const (
		bound = 32 << 20
		slack = 96 << 20 // room for logs, and for tables that are being rewritten
		size  = 64 << 10 // of an entry
		late  = 20       // number of entries that arrive once the store is within its bound again
	)
	entries := *storeFills * bound / size
	l := newLedger(t)
	l.padding = size
	n := startAt(t, shipped(t), configure(t, l.ledgers()), "--set", "store.max_bytes=32MiB", "--set", "cache.memory=8MiB")
	name := func(i int) string { return fmt.Sprintf("l-%05d", i) }
	look := func(i int) {
		if a, err := try(http.MethodHead, n.data+"/v1/services/"+name(i), ""); err != nil || a.status != 200 {
			t.Fatalf("%s: %v, %v", name(i), a, err)
		}
	}
	invalidations, most := 0, int64(0)
	for i := range entries {
		look(i)
		if i%50 == 0 {
			n.invalidatesAtLast(object{"services": []object{{"name": fmt.Sprintf("l-gone-%d", i)}}, "mode": "hard"})
			invalidations++
			most = max(most, usage(t, n.dataDir()))
		}
	}
	t.Logf("at most %d MiB on disk, of %d MiB written", most>>20, entries*size>>20)
	if most > bound+slack {
		t.Errorf("the directory grew to %d bytes, with max_bytes %d", most, bound)
	}
	within := func(d *diskState) bool { return d.State == "ok" && d.Bytes <= bound && d.Limit == bound }
	n.awaitWritten(1)
	// A flush or a compaction may fill the store once more. What it refuses then is written only by the next backfill.
	const refusals = "edgecache_cache_disk_write_errors_total"
	testkit.Eventually(t, "the store takes further entries", func() error {
		n.awaitStored("the store is within its bound", within)
		before := n.metric(refusals)
		for i := range late {
			look(entries + i)
		}
		n.awaitWritten(late)
		if n.metric(refusals) > before {
			entries += late
			return errors.New("it has refused some")
		}
		return nil
	})
	n.invalidatesAtLast(object{"services": []object{{"name": name(entries)}}, "mode": "hard"})
	n.awaitStored("the store is within its bound", within)
	held, newest := n.stored(), l.last()
	if held.Entries > bound/size || held.Journal <= invalidations {
		t.Errorf("%d entries of 64 KiB and %d invalidations are left, of %d: %+v", held.Entries, held.Journal, invalidations+1, *held)
	}
	n.Kill()
	l.down()
	n = n.again()
	served := func(from, to int) (count int) {
		for i := from; i < to; i++ {
			a, _, err := question{l, name(i), newest, -1}.put(n)
			if err != nil {
				t.Fatal(err)
			}
			if a.status == 200 {
				count++
			}
		}
		return count
	}
	// Entries that arrived while the store was full were never written,
	// whatever their age. So only the oldest and the newest entries are
	// counted.
	if oldest, recent := served(0, entries/4), served(entries+1, entries+late); oldest > held.Entries/2 || recent < late-1 {
		t.Errorf("%d of the oldest %d are left, and %d of the newest %d", oldest, entries/4, recent, late-1)
	}
	if a := n.get("/v1/services/" + name(entries)); a.status != http.StatusBadGateway {
		t.Errorf("invalidated: %v", a)
	}
}
