package bodies_test

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/bodies/pagecache"
	"github.com/edgecache/edgecache/mirror/bodies/segment"
)

// sendUnread has the kernel send a page to a client that has yet to read it.
func sendUnread(t *testing.T, s *bodies.Store, p page) (client net.Conn) {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	client = must(net.Dial("tcp", listener.Addr().String()))
	t.Cleanup(func() { client.Close() })
	server := must(listener.Accept()).(*net.TCPConn)
	defer server.Close()
	r := must(s.Open(p.key, p.id))
	defer r.Close()
	span := must(r.Next(pageSize))
	must(0, must(server.SyscallConn()).Write(func(fd uintptr) bool {
		n, _ := unix.Sendfile(int(fd), int(span.File.Fd()), &span.At, int(span.Length))
		span.Length -= int64(max(n, 0))
		return span.Length == 0
	}))
	return client
}

func TestErasingAnItemChangesNoPageThatASocketHolds(t *testing.T) {
	for _, c := range []struct{ backup, restart bool }{{false, false}, {true, false}, {true, true}} {
		o := bodies.Options{Dir: t.TempDir()}
		s := open(t, o)
		pages := putPages(t, s, 40)
		if c.backup { // a program that reads a whole segment leaves large folios
			file := must(os.Open(segmentsIn(o.Dir)[0]))
			must(0, file.Sync())
			pagecache.Drop(file, 0, 0)
			must(io.Copy(io.Discard, struct{ io.Reader }{file}))
			file.Close()
		}
		clients := map[int]net.Conn{}
		for _, n := range []int{30, 31, 34} {
			clients[n] = sendUnread(t, s, pages[n])
		}
		if c.restart {
			s.Close()
			s = open(t, o)
			s.Load(t.Context())
		}
		stays := func(n int) bool { return n != 30 && n != 34 }
		sweepBut(s, pages, stays)
		for n, p := range pages {
			if p.isIn(t, s) != stays(n) {
				t.Errorf("%+v: the store has page %d: %t", c, n, !stays(n))
			}
		}
		for n, client := range clients {
			if got := must(io.ReadAll(client)); !bytes.Equal(got, pages[n].document) {
				t.Errorf("%+v: the client of page %d has got %d bytes, of which %d are zeros", c, n, len(got), bytes.Count(got, []byte{0}))
			}
		}
	}
}

func TestAnItemThatASocketHoldsWaitsAndCostsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 60 // they fill three segments, and the room
		const room = count*pageSpace + segment.Block
		s := open(t, bodies.Options{Dir: t.TempDir(), Block: 4096, Room: func() int64 { return room }})
		pages := putPages(t, s, count)
		var clients []net.Conn
		for n := 5; n < count; n += 10 {
			clients = append(clients, sendUnread(t, s, pages[n]), sendUnread(t, s, pages[n+1]))
		}
		stays := func(n int) bool { return n%10 < 3 || n%10 > 5 }
		sweepBut(s, pages, stays)
		s.Trim()
		const live, held = count * 7 / 10, count / 10
		if got := s.Stats(); got != (bodies.Stats{Files: live, Bytes: (live+held)*pageSpace + segment.Block}) {
			t.Errorf("while sockets hold %d of the erased pages: %+v", held, got)
		}
		if copies := must(filepath.Glob(s.Dir + "/[0-9a-f]*")); len(copies) > 0 {
			t.Errorf("%d pages were copied", len(copies))
		}

		for _, client := range clients {
			must(io.ReadAll(client))
		}
		for try := 0; try < 1000 && s.Stats().Bytes > live*pageSpace+segment.Block; try++ { // the kernel frees packets late
			time.Sleep(5 * time.Second)
			s.Trim()
		}
		wantOnly(t, s, pages, stays)
	})
}

// blocksOf returns the space that the files below a directory take.
func blocksOf(dir string) (bytes int64) {
	for _, path := range slices.Concat(must(filepath.Glob(dir+"/[0-9a-f]*")), must(filepath.Glob(dir+"/segments/*"))) {
		var info unix.Stat_t
		must(0, unix.Stat(path, &info))
		bytes += info.Blocks * 512
	}
	return bytes
}

func TestAFullStoreKeepsWhatIsReadAndFreesTheBlocksOfTheRest(t *testing.T) {
	const room = 2 << 20
	rng := rand.New(rand.NewPCG(1, 1))
	s := open(t, bodies.Options{Dir: t.TempDir(), Block: 4096, Room: func() int64 { return room }})
	read := putPages(t, s, 1)
	for n := 1; n < 200; n++ {
		if p := newPage(n, bodies.LeastFiled+rng.IntN(50<<10)).put(t, s); n%15 == 0 {
			read = append(read, p)
		}
		for _, p := range read {
			must(s.Open(p.key, p.id)).Close()
		}
	}
	s.Trim()
	wantOnly(t, s, read, everyPage)
	ofFileSystem := int64(len(segmentsIn(s.Dir))) * segment.Block // for its list of extents
	if counted := s.Stats().Bytes; counted > room || counted < room*9/10 || blocksOf(s.Dir) > counted+ofFileSystem {
		t.Errorf("%d bytes in blocks; %+v", blocksOf(s.Dir), s.Stats())
	}
}

// onTmpfs returns a directory in which no item that was sent can become a hole.
func onTmpfs(t *testing.T) string {
	var system unix.Statfs_t
	if unix.Statfs("/dev/shm", &system) != nil || system.Type != unix.TMPFS_MAGIC || unix.Access("/dev/shm", unix.W_OK) != nil {
		t.Skip("/dev/shm is no tmpfs that may be written")
	}
	dir := must(os.MkdirTemp("/dev/shm", "edgecache-"))
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

func TestWithoutHolesItemsBecomeFilesAndKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, room := open(t, bodies.Options{Dir: t.TempDir()}), int64(1<<20)
		pages := putPages(t, first, 6)
		o := bodies.Options{Dir: onTmpfs(t), Block: 4096, Room: func() int64 { return room }}
		writeContents(o.Dir, contentsOf(first.Dir))
		s := open(t, o)
		s.Load(t.Context())
		time.Sleep(time.Minute)
		slow := must(s.Open(pages[1].key, pages[1].id))
		sweepBut(s, pages, oddPages)
		if got, err := io.ReadAll(slow); !bytes.Equal(got, pages[1].document) || err != nil {
			t.Errorf("%d bytes, %v", len(got), err)
		}
		slow.Close()
		time.Sleep(time.Minute)
		pages = append(pages, newPage(6, pageSize).put(t, s))
		if s.Trim(); len(segmentsIn(o.Dir)) > 0 || s.Stats() != (bodies.Stats{Files: 4, Bytes: 4 * pageSpace}) {
			t.Errorf("segments %v; %+v", segmentsIn(o.Dir), s.Stats())
		}
		room = 2 * pageSpace
		s.Trim()
		wantOnly(t, s, pages, func(n int) bool { return n == 1 || n == 6 })
	})
}

func TestSegmentsLeaveOneAtATimeAndEvictNothing(t *testing.T) {
	const count = 60
	full, inodes := int64(2*count*pageSpace), int64(0)
	room := func() int64 { return full }
	first := open(t, bodies.Options{Dir: t.TempDir(), Room: room})
	pages := putPages(t, first, count)
	o := bodies.Options{Dir: onTmpfs(t), Block: 4096, Room: room, Inodes: func() int64 { return inodes }}
	writeContents(o.Dir, contentsOf(first.Dir))
	s := open(t, o)
	s.Load(t.Context())
	full = s.Stats().Bytes
	segments := len(segmentsIn(o.Dir))
	if s.Trim(); len(segmentsIn(o.Dir)) != segments || s.Stats().Files != count {
		t.Fatalf("on a full disk: segments %v; %+v", segmentsIn(o.Dir), s.Stats())
	}
	inodes = count
	for left := segments - 1; left >= 0; left-- {
		if s.Trim(); len(segmentsIn(o.Dir)) != left || s.Stats().Files != count {
			t.Fatalf("segments %v, want %d; %+v", segmentsIn(o.Dir), left, s.Stats())
		}
	}
	wantOnly(t, s, pages, everyPage)
}
