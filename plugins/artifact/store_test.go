package artifact_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit/ociregistry"
	"github.com/edgecache/edgecache/plugins/artifact"
)

func TestAStoreChecksWhatItHasKept(t *testing.T) {
	s, files, pin := newSite(t), &ociregistry.Registry{}, hashOf(sample().Module)
	host := s.serve(files.ServeHTTP)
	files.Put("p.wasm", sample().Module)
	files.Put("p.wasm.sig", sample().Signature)
	for _, source := range []string{s.push(sample(), host), "https://" + host + "/p.wasm"} {
		store := artifact.Store(t.TempDir())
		d, err := artifact.Pull(t.Context(), source, pin, s.options)
		if err = errors.Join(err, store.Keep(d), store.Prune([]string{pin})); err != nil {
			t.Fatal(err)
		}
		if b, err := store.Read(source, strings.ToUpper(pin)); err != nil || !reflect.DeepEqual(b, d.Bundle) {
			t.Errorf("%s: %q, %v", source, b, err)
		}
		kept, _ := filepath.Glob(filepath.Join(string(store), "*", strings.Repeat("?", len(pin))))
		if len(kept) == 0 {
			t.Fatal("no file is named by a digest")
		}
		for _, path := range kept {
			if err := os.WriteFile(path, []byte("rot"), 0o600); err != nil {
				t.Fatal(err)
			}
			if _, err := store.Read(source, pin); err == nil || !strings.Contains(err.Error(), "has the digest") {
				t.Errorf("%s is damaged: %v", path, err)
			}
			if err := store.Keep(d); err != nil {
				t.Fatal(err)
			}
		}
		if err := store.Prune([]string{hashOf(nil)}); err != nil {
			t.Fatal(err)
		}
		if _, err := store.Read(source, pin); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("after its module is no longer used: %v", err)
		}
	}
}
