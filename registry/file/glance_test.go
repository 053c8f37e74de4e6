package file_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/file"
)

// many returns a source that has read a directory with a file for each of the
// services s0 to s119.
func many(t *testing.T, text func(name string) string) (s *file.Source, dir string) {
	dir = t.TempDir()
	for i := range 120 {
		name := fmt.Sprint("s", i)
		overwrite(t, filepath.Join(dir, name+".json"), []byte(text(name)))
	}
	if err := os.Chtimes(dir, time.Time{}, time.Unix(1, 0)); err != nil { // the next change shows, however coarse the clock is
		t.Fatal(err)
	}
	s, err := file.New(file.Options{Path: registry.Strings{dir}})
	if err != nil {
		t.Fatal(err)
	}
	_, _ = s.List(t.Context()) // the tests ask again
	time.Sleep(time.Millisecond)
	return s, dir
}

func alone(name string) string { return `[{"name":"` + name + `","instances":[{"address":"h"}]}]` }

func metered(ctx context.Context, s *file.Source, name string) (time.Duration, error) {
	ctx, age := registry.Aging(ctx)
	_, err := s.Lookup(ctx, name, nil)
	return age(), err
}

func TestALookupAmongManyFilesSkipsTheOthersAndTellsItsAge(t *testing.T) {
	for name, finds := range map[string]func(context.Context, *file.Source) error{
		"a second later": func(ctx context.Context, s *file.Source) error {
			time.Sleep(time.Second)
			_, err := metered(ctx, s, "added")
			return err
		},
		"after an invalidation": func(ctx context.Context, s *file.Source) error {
			_, err := metered(registry.ReadThrough(ctx), s, "added")
			return err
		},
		"for a caller who ignores ages": func(ctx context.Context, s *file.Source) error {
			_, err := s.Lookup(ctx, "added", nil)
			return err
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, dir := many(t, alone)
			overwrite(t, filepath.Join(dir, "s1.json"), []byte(alone("added")))
			for name, want := range map[string]error{"s0": nil, "added": registry.ErrNotFound} {
				if age, err := metered(t.Context(), s, name); !errors.Is(err, want) || age != time.Millisecond {
					t.Errorf("%s: age %v, %v", name, age, err)
				}
			}
			if err := finds(t.Context(), s); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

func TestALookupAmongManyFilesSeesItsOwnFileAndNewFilesAtOnce(t *testing.T) {
	for name, c := range map[string]struct{ file, text string }{
		"s0":    {"s0.json", alone("s0") + " "},
		"added": {"new.json", alone("added")},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, dir := many(t, alone)
			overwrite(t, filepath.Join(dir, c.file), []byte(c.text))
			if age, err := metered(t.Context(), s, name); err != nil || age != 0 {
				t.Errorf("%s: age %v, %v", name, age, err)
			}
		})
	}
}

func TestAnErrorListsOnlyTheFirstBrokenFiles(t *testing.T) {
	for _, sound := range []string{"none", "s0"} {
		synctest.Test(t, func(t *testing.T) {
			s, _ := many(t, func(name string) string {
				if name == sound {
					return alone(name)
				}
				return `["`
			})
			if _, err := metered(t.Context(), s, "s1"); err == nil || strings.Count(err.Error(), ".json") != 10 || !strings.HasSuffix(err.Error(), " more") {
				t.Errorf("%s is sound: %v", sound, err)
			}
		})
	}
}
