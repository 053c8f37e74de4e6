package server_test

import (
	"bytes"
	"fmt"
	"net"
	"runtime"
	"slices"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

const endOfBody = "the end of the body"

// thriftyOrigin starts an origin that allocates nothing for a request. It packs the path /packed
// for clients with gzip, and /large becomes a file.
func thriftyOrigin(t *testing.T) string {
	response := func(body, coding string) []byte {
		return fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nServer: a\r\nDate: Fri, 01 Jan 2100 00:00:00 GMT\r\nContent-Type: text/plain\r\n"+
			"Etag: \"1\"\r\n%s\r\n%sContent-Length: %d\r\n\r\n%s", forAnHour, coding, len(body), body)
	}
	plain, zipped := response(noise(1, 16<<10)+endOfBody, ""), response(packed(), "Content-Encoding: gzip\r\n")
	large := response(noise(1, largeSize)+endOfBody, "")
	serve := func(c net.Conn) {
		defer c.Close()
		buffer := make([]byte, 4<<10)
		for n, err := c.Read(buffer); err == nil; n, err = c.Read(buffer) {
			if bytes.HasPrefix(buffer, []byte("GET /packed")) && bytes.Contains(buffer[:n], []byte("gzip")) {
				c.Write(zipped)
			} else if bytes.HasPrefix(buffer, []byte("GET /large")) {
				c.Write(large)
			} else {
				c.Write(plain)
			}
		}
	}
	l := testkit.Listen(t, "127.0.0.1:0")
	var running sync.WaitGroup
	running.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			running.Go(func() { serve(c) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		running.Wait()
	})
	return "http://" + l.Addr().String()
}

// A cost is that of one request, in the whole process.
type cost struct{ allocations, diskReads, fetches uint64 }

// costOf sends a request on c, or if that is nil, on a new connection.
func (n *node) costOf(c net.Conn, request string) cost {
	sent, buffer, address := []byte(request), make([]byte, 32<<10), must(net.ResolveTCPAddr("tcp", n.Addr()))
	var before, after runtime.MemStats
	was := n.cache.Stats()
	runtime.ReadMemStats(&before)
	if c == nil {
		c = must(net.DialTCP("tcp", nil, address))
		defer c.Close()
	}
	must(c.Write(sent))
	for got := 0; !bytes.Contains(buffer[:got], []byte(endOfBody)); {
		got += must(c.Read(buffer[got:]))
	}
	runtime.ReadMemStats(&after)
	is := n.cache.Stats()
	reads := is.Persisted.Found + is.Persisted.Absent - was.Persisted.Found - was.Persisted.Absent
	return cost{after.Mallocs - before.Mallocs, reads, is.Fills - was.Fills}
}

// The cheapest of many requests counts, because background work and a stalled machine only add to a cost.
func TestEachPathOfAMirrorKeepsToItsCosts(t *testing.T) {
	testkit.WithoutRace(t)
	if runtime.GOOS != "linux" {
		t.Skip("sockets allocate differently on each system")
	}
	const names, samples = 150, 40 // the names take twice the memory
	origin := thriftyOrigin(t)
	n := start(t, nil, withDisk, func(c *config) {
		c.memory, c.mirror.Address, c.mirror.Rules = 1<<20, origin, []mirror.Rule{{Path: "/passed", Pass: true}, {Path: "*.json", ReplaceLinks: true}}
	})
	n.expect(200, "GET /packed", "Accept-Encoding: gzip") // so other clients need a second entry
	n.expect(200, "GET /large")
	c, next := n.dial(), 0
	on := func(c net.Conn, request string, headers ...string) func() cost {
		return func() cost { return n.costOf(c, head(request, headers...)) }
	}
	ofNextName := func() cost {
		next++
		return n.costOf(c, head(fmt.Sprint("GET /", next%names)))
	}
	fromDisk := func() (got cost) {
		testkit.Until(t, "a request is answered from the disk", func() bool {
			for range names {
				if got = ofNextName(); got.diskReads > 0 && got.fetches == 0 {
					return true
				}
			}
			return false
		})
		return got
	}
	for _, path := range []struct {
		name    string
		request func() cost
		most    cost
	}{
		{"hit", on(c, "GET /a"), cost{0, 0, 0}},
		{"hit without gzip", on(c, "GET /packed"), cost{0, 0, 0}},
		{"hit with replaced links", on(c, "GET /a.json"), cost{10, 0, 0}},
		{"range of a file", on(c, "GET /large", "Range: bytes=-1000"), cost{30, 0, 0}},
		{"new connection, with the client's part", on(nil, "GET /a", "Connection: close"), cost{26, 0, 0}},
		{"pass", on(c, "GET /passed", "Authorization: a", "Accept: */*", "User-Agent: a"), cost{35, 0, 0}},
		{"miss", ofNextName, cost{168, 1, 1}},
		{"disk hit", fromDisk, cost{68, 1, 0}},
	} {
		var allocations, diskReads, fetches []uint64
		for range samples {
			got := path.request()
			allocations, diskReads, fetches = append(allocations, got.allocations), append(diskReads, got.diskReads), append(fetches, got.fetches)
		}
		got := cost{slices.Min(allocations), slices.Min(diskReads), slices.Min(fetches)}
		t.Logf("%s: %+v", path.name, got)
		if got.allocations > path.most.allocations || got.diskReads > path.most.diskReads || got.fetches > path.most.fetches {
			t.Errorf("%s: %+v, want at most %+v", path.name, got, path.most)
		}
	}
}
