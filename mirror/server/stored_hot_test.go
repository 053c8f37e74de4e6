package server_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

func damage(path string) {
	data := must(os.ReadFile(path))
	data[1000]++
	must(0, os.WriteFile(path, data, 0o600))
	must(0, os.Chtimes(path, time.Time{}, time.Unix(1, 0))) // the file system's clock may be too coarse to show the change
}

func TestAHotDocumentIsSentFromItsFileButDoesNotNeedIt(t *testing.T) {
	body := noise(1, 100<<10)
	for name, harm := range map[string]func(path string){
		"cut":     func(path string) { must(0, os.Truncate(path, 5000)) },
		"deleted": func(path string) { must(0, os.RemoveAll(filepath.Dir(path))) },
		"damaged": damage,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := start(t, answers(body, forAnHour), withDisk)
			n.expectBody(body, "GET /a")
			n.origin.Close()
			testkit.Until(t, "the document has a file", func() bool { return n.cache.Bodies().Stats().Files == 1 })
			file := n.files()[0]
			if !n.cache.Bodies().IsReady(filepath.Base(file)) {
				t.Skip("this file system cannot tell that a read needs no I/O")
			}
			c := n.dial()
			for range 20 {
				if r := c.send(head("GET /a")).reply("GET"); r.body != body {
					t.Fatalf("%d other bytes, %v", len(r.body), r.err)
				}
			}
			n.expectBody(body[7:], "GET /a", "Range: bytes=7-")
			harm(file)
			if r := n.expectBody(body, "GET /a"); !r.hit() || n.cache.Bodies().Stats().Damaged != 1 {
				t.Errorf("%s, %+v", r.how(), n.cache.Bodies().Stats())
			}
		})
	}
}

func TestEvictedDocumentsComeWholeFromTheirFiles(t *testing.T) {
	t.Parallel()
	body, names := noise(1, 100<<10), "abcdefghijklmnopqrstuvwxyz"
	n := start(t, answers(body, forAnHour), withDisk, func(c *config) { c.memory = 1 << 20 })
	round := func() {
		for _, name := range names {
			n.expectBody(body, "GET /"+string(name))
		}
	}
	round()
	testkit.Until(t, "all have files", func() bool { return n.cache.Bodies().Stats().Files == len(names) })
	round()
	round()
	n.expectBody(body[5:], "GET /a", "Range: bytes=5-")
	for _, file := range n.files() {
		damage(file)
	}
	round()
}
