package server_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror/bodies"
)

func damage(path string) {
	data := must(os.ReadFile(path))
	for at := 1000; at < len(data); at += 50 << 10 { // a segment has many bodies
		data[at]++
	}
	must(0, os.WriteFile(path, data, 0o600))
	must(0, os.Chtimes(path, time.Time{}, time.Unix(1, 0))) // the file system's clock may be too coarse to show the change
}

// filesAndSegments returns all that has bodies.
func (n *node) filesAndSegments() []string {
	dir := n.cache.Bodies().Dir
	segments := must(filepath.Glob(filepath.Join(dir, "segments", "????????")))
	return append(segments, must(filepath.Glob(filepath.Join(dir, "[0-9a-f]*")))...)
}

func TestAHotDocumentIsSentFromItsFileButDoesNotNeedIt(t *testing.T) {
	sendsHotDocument(t, noise(1, bodies.MostInSegment+1))
}

func TestAHotDocumentIsSentFromItsSegmentButDoesNotNeedIt(t *testing.T) {
	sendsHotDocument(t, noise(1, 100<<10))
}

func sendsHotDocument(t *testing.T, body string) {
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
			file := n.filesAndSegments()[0]
			own := must(os.Open(file))
			defer own.Close()
			if bodies.CheckReady(own) != nil {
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
			testkit.Until(t, "a hit has found the damage", func() bool {
				if r := n.expectBody(body, "GET /a"); !r.hit() {
					t.Fatal(r.how())
				}
				return n.cache.Bodies().Stats().Damaged == 1
			})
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
	for _, file := range n.filesAndSegments() {
		damage(file)
	}
	round()
}
