package cache_test

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// A filingCache has a mirror whose responses are fresh for two hours, and long enough for a file.
type filingCache struct {
	*cache.Cache
	t      *testing.T
	store  *testStore
	origin *httpOrigin
	body   string
}

func withFiles(t *testing.T, test func(*testing.T, *filingCache)) {
	synctest.Test(t, func(t *testing.T) {
		c := &filingCache{t: t, store: newStore(t), origin: newOrigin(2 * time.Hour), body: strings.Repeat("a", 300_000)}
		c.origin.has(c.body)
		c.Cache = openOver(t, c.store, func(o *cache.Options) { o.Memory, o.BodyDir = 1<<20, t.TempDir() }, mirrorOf(c.origin))
		defer closeCache(t, c.Cache)
		test(t, c)
	})
}

// get returns the record of a lookup, after the disk has got what follows from it.
func (c *filingCache) get(name string) *registry.Record {
	c.t.Helper()
	a, err := c.Lookup(c.t.Context(), request(name))
	if err != nil || string(a.Record.Document) != c.body {
		c.t.Fatalf("%s: another body, or %v", name, err)
	}
	time.Sleep(3 * time.Second)
	return a.Record
}

func (c *filingCache) stored(name string) *registry.Record {
	s, _ := c.store.Get(registry.Key{Registry: "m", Name: name})
	return s.Record
}

func (c *filingCache) fileOf(name string) string {
	return filepath.Join(c.Bodies().Dir, mirror.BodyOf(c.stored(name)).ID)
}

func TestALongDocumentIsAFileOnlyOnDisk(t *testing.T) {
	withFiles(t, func(t *testing.T, c *filingCache) {
		fetched := c.get(page)
		if n := len(c.stored(page).Document); n > 0 || c.Bodies().Stats().Files != 1 {
			t.Errorf("the store has %d bytes of it, and %+v", n, c.Bodies().Stats())
		}
		cache.Squeeze(c.Cache)
		if read := c.get(page); read == fetched || read.Hash() != fetched.Hash() || read.Index != fetched.Index || len(c.origin.asked()) != 1 {
			t.Error("another record has come back")
		}
	})
}

// noise returns a text that does not pack.
func noise(size int) string {
	b := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(b)
	return string(b)
}

func TestAPageIsAFileUnlessItPacksWell(t *testing.T) {
	for body, isFile := range map[string]bool{
		noise(bodies.LeastFiled - 1): false, noise(bodies.LeastFiled): true, noise(30_000): true,
		strings.Repeat(noise(10_000), 3): false, strings.Repeat("a", 32<<10): true,
	} {
		withFiles(t, func(t *testing.T, c *filingCache) {
			c.body = body
			c.origin.has(body)
			fetched := c.get(page)
			if got := len(c.stored(page).Document) == 0; got != isFile {
				t.Errorf("%d bytes are a file: %t", len(body), got)
			}
			cache.Squeeze(c.Cache)
			if read := c.get(page); read == fetched || read.Hash() != fetched.Hash() || len(c.origin.asked()) != 1 {
				t.Errorf("%d bytes: another record has come back", len(body))
			}
		})
	}
}

func TestTheSameBytesKeepTheirFileAndOthersReplaceIt(t *testing.T) {
	withFiles(t, func(t *testing.T, c *filingCache) {
		c.get(page)
		first := c.fileOf(page)
		for _, same := range []bool{true, false} {
			if !same {
				c.body += "b"
				c.origin.has(c.body)
			}
			c.origin.needs(2 * time.Second) // which the record notes
			q := request(page)
			q.MaxAge = 0
			response(t.Context(), c.Cache, q)
			time.Sleep(2 * time.Minute)
			if _, err := os.Stat(first); (err == nil) != same || c.Bodies().Stats().Files != 1 {
				t.Errorf("the same bytes: %t; the first file: %v; %+v", same, err, c.Bodies().Stats())
			}
		}
	})
}

func TestShortAndConfidentialDocumentsAndThoseWithoutAFileStayInTheirRecords(t *testing.T) {
	withFiles(t, func(t *testing.T, c *filingCache) {
		mustStay := func(name string) {
			if c.get(name); string(c.stored(name).Document) != c.body || c.Bodies().Stats() != (bodies.Stats{}) {
				t.Errorf("%s: %+v", name, c.Bodies().Stats())
			}
			cache.Squeeze(c.Cache)
			c.origin.asked()
			if c.get(name); len(c.origin.asked()) > 0 {
				t.Errorf("%s was fetched again", name)
			}
		}
		mustStay(personal)
		long := c.body
		c.body = long[:bodies.LeastFiled-1]
		c.origin.has(c.body)
		mustStay("short#")
		c.body = long
		c.origin.has(c.body)
		if os.Remove(c.Bodies().Dir) != nil || os.WriteFile(c.Bodies().Dir, nil, 0o600) != nil {
			t.Fatal("the directory still works")
		}
		mustStay(page)
	})
}

func TestADocumentWhoseFileIsDamagedIsFetchedAgainAndItsRecordErased(t *testing.T) {
	withFiles(t, func(t *testing.T, c *filingCache) {
		c.get(page)
		if _, erase := c.store.verdict(t, "m", page); erase {
			t.Error("a record with its file is erased")
		}
		file, err := os.OpenFile(c.fileOf(page), os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		file.WriteAt([]byte("b"), 1000)
		cache.Squeeze(c.Cache)
		q := request(page)
		q.OnlyCached = true
		if got := response(t.Context(), c.Cache, q); got != "error" {
			t.Errorf("it has served %d bytes", len(got))
		}
		if _, erase := c.store.verdict(t, "m", page); !erase {
			t.Error("a record without its file stays")
		}
		c.get(page)
		cache.Squeeze(c.Cache)
		if c.get(page); len(c.origin.asked()) != 2 {
			t.Error("the disk has not got it again")
		}
	})
}

func TestADocumentInUseGetsItsFileBack(t *testing.T) {
	withFiles(t, func(t *testing.T, c *filingCache) {
		c.get(page)
		c.Bodies().Sweep(func(registry.Key, string) bool { return false })
		for range 20 {
			c.get(page)
			time.Sleep(5 * time.Minute)
		}
		if c.Bodies().Stats().Files != 1 || len(c.origin.asked()) != 1 {
			t.Errorf("%+v", c.Bodies().Stats())
		}
	})
}

func TestALookupOfOnlyMemoryLeavesTheDiskAlone(t *testing.T) {
	withFiles(t, func(t *testing.T, c *filingCache) {
		c.get(page)
		cache.Squeeze(c.Cache)
		for _, onlyMemory := range []bool{true, false} {
			q := request(page)
			q.OnlyCached, q.OnlyMemory = true, onlyMemory
			if _, err := c.Lookup(t.Context(), q); (err != nil) != onlyMemory {
				t.Errorf("only memory: %t: %v", onlyMemory, err)
			}
		}
	})
}
