package file

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/fsnotify/fsnotify"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func TestAFileThatIsWrittenBesideTheServicesWakesNobody(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	if err := os.WriteFile(at("v2.yaml"), []byte("services: []"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("v2.yaml", at("services.yaml")); err != nil {
		t.Fatal(err)
	}
	n := &notifier{files: baseNames([]*content{{found: found{path: at("services.yaml")}}})}
	for _, row := range []struct {
		event   fsnotify.Event
		matters bool
	}{
		{fsnotify.Event{Name: at("edgecache.log"), Op: fsnotify.Write}, false},
		{fsnotify.Event{Name: at("edgecache.log"), Op: fsnotify.Chmod}, false},
		{fsnotify.Event{Name: at("services.yaml"), Op: fsnotify.Write}, true},
		{fsnotify.Event{Name: at("v2.yaml"), Op: fsnotify.Write}, true},
		{fsnotify.Event{Name: at("v3.yaml"), Op: fsnotify.Create}, true},
		{fsnotify.Event{Name: at("v3.yaml"), Op: fsnotify.Create | fsnotify.Write}, true},
		{fsnotify.Event{Name: at("..data"), Op: fsnotify.Rename}, true},
	} {
		if got := n.matters(row.event); got != row.matters {
			t.Errorf("%v matters: %v", row.event, got)
		}
	}
	if n.files = nil; !n.matters(fsnotify.Event{Name: at("x"), Op: fsnotify.Write}) {
		t.Error("before the files were read, all matters")
	}
}

// Clients may take all descriptors for a moment. The files must not be polled for ever
// after that.
func TestChangesAreWatchedAgainAfterALackOfDescriptors(t *testing.T) {
	s, err := New(Options{Path: []string{filepath.Join(t.TempDir(), "services.yaml")}, Poll: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	var usual syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &usual); err != nil {
		t.Fatal(err)
	}
	restore := sync.OnceValue(func() error { return syscall.Setrlimit(syscall.RLIMIT_NOFILE, &usual) })
	defer restore()
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 3, Max: usual.Max}); err != nil {
		t.Fatal(err)
	}
	var watch sync.WaitGroup
	t.Cleanup(watch.Wait)
	watch.Go(func() { _ = s.Watch(t.Context(), registry.Revision{}, nil, func(registry.Event) {}) })
	blind := func(want bool) {
		t.Helper()
		testkit.Until(t, fmt.Sprint("changes are polled: ", want), func() bool { return s.blind.Load() == want })
	}
	blind(true)
	if err := restore(); err != nil {
		t.Fatal(err)
	}
	blind(false)
}
