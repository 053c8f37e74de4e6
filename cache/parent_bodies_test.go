package cache_test

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

func TestOnlyTheBodiesOfABurstWaitForALeafInFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, body := newOrigin(time.Hour), strings.Repeat("a", 2_000_000)
		o.has(body)
		c := openOver(t, newStore(t), func(o *cache.Options) { o.Memory, o.BodyDir = 8<<20, t.TempDir() }, mirrorOf(o))
		defer closeCache(t, c)
		// Each record on disk has a file, too. A body that waits shares that file if the writer has come first.
		for round, step := range []struct{ atOnce, mostFiles int }{{7, 7}, {9, 7 + 9 + 2}} {
			var waiting []func() ask.Answer
			for i := range step.atOnce {
				key := registry.Key{Registry: "m", Name: fmt.Sprint(round, "/", i, "#")}
				waiting = append(waiting, c.Prepare(t.Context(), ask.Question{Key: key, Shape: c.Bequeath(nil)[0].Shape, Timeout: time.Minute}, nil, true))
			}
			cache.Squeeze(c)
			time.Sleep(10 * time.Second)
			if files := c.Bodies().Stats().Files; files > step.mostFiles {
				t.Errorf("%d files for %d answers, want at most %d", files, step.atOnce, step.mostFiles)
			}
			for _, read := range waiting {
				a := read()
				r, err := c.OpenBodyFor(a.Key, mirror.BodyOf(a.Record).ID, 0, nil)
				if err != nil {
					t.Fatal(err)
				}
				if got, err := io.ReadAll(r); err != nil || string(got) != body {
					t.Errorf("%s: %d bytes, %v", a.Name, len(got), err)
				}
				r.Close()
			}
		}
	})
}
