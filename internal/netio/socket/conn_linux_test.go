package socket_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/nettest"

	"github.com/edgecache/edgecache/internal/netio/socket"
	"github.com/edgecache/edgecache/internal/testkit"
)

func park(c *socket.Conn) <-chan struct{} {
	woken := make(chan struct{})
	c.Park(func() { close(woken) })
	return woken
}

func await(t *testing.T, done <-chan struct{}) {
	t.Helper()
	select {
	case <-done:
	case <-time.After(testkit.Patience):
		t.Fatal("it has not happened")
	}
}

func TestAConnIsANetConn(t *testing.T) {
	l := listen(t)
	for _, swapped := range []bool{false, true} {
		nettest.TestConn(t, func() (c1, c2 net.Conn, stop func(), err error) {
			c1, c2 = connect(t, l)
			if swapped {
				c1, c2 = c2, c1
			}
			return c1, c2, func() { _, _ = c1.Close(), c2.Close() }, errors.Join(c1.SetDeadline(time.Time{}), c2.SetDeadline(time.Time{}))
		})
	}
}

func TestWhatWakesAParkedConnection(t *testing.T) {
	l := listen(t)
	soon := func() time.Time { return time.Now().Add(time.Millisecond) }
	for name, c := range map[string]struct {
		event func(server *socket.Conn, client *net.TCPConn) error
		read  error
	}{
		"a byte":           {func(_ *socket.Conn, c *net.TCPConn) error { _, err := c.Write([]byte("x")); return err }, nil},
		"the end of input": {func(_ *socket.Conn, c *net.TCPConn) error { return c.CloseWrite() }, io.EOF},
		"a reset":          {func(_ *socket.Conn, c *net.TCPConn) error { return errors.Join(c.SetLinger(0), c.Close()) }, syscall.ECONNRESET},
		"its deadline":     {func(s *socket.Conn, _ *net.TCPConn) error { return s.SetReadDeadline(soon()) }, os.ErrDeadlineExceeded},
		"Close":            {func(s *socket.Conn, _ *net.TCPConn) error { return s.Close() }, net.ErrClosed},
	} {
		for _, before := range []bool{true, false} {
			server, client := connect(t, l)
			_ = server.SetDeadline(time.Now().Add(time.Hour))
			if _, err := server.TryRead(make([]byte, 1)); err != socket.ErrWouldBlock {
				t.Fatalf("before %s: %v", name, err)
			}
			var woken <-chan struct{}
			if !before {
				woken = park(server)
			}
			if err := c.event(server, client); err != nil {
				t.Fatal(err)
			}
			if before {
				woken = park(server)
			}
			await(t, woken)
			if _, err := server.TryRead(make([]byte, 1)); !errors.Is(err, c.read) {
				t.Errorf("after %s: %v, want %v", name, err, c.read)
			}
		}
	}
}

func TestADeadlineThatWasMovedWakesOnlyWhenItPasses(t *testing.T) {
	server, _ := connect(t, listen(t))
	testkit.Stretch(t, "the deadline is moved in time", 20*time.Millisecond, func(limit time.Duration) error {
		later := time.Now().Add(3 * limit)
		_ = server.SetReadDeadline(time.Now().Add(limit))
		woken := park(server)
		_ = server.SetReadDeadline(later)
		await(t, woken)
		if time.Now().Before(later) {
			return errors.New("woken by the first deadline")
		}
		return nil
	})
}

// One event tells of both, and the read that takes the bytes is short.
func TestTheEndOfInputFollowsTheLastBytes(t *testing.T) {
	l := listen(t)
	for range 200 {
		server, client := connect(t, l)
		must(client.Write([]byte("last")))
		_ = client.CloseWrite()
		if got, err := io.ReadAll(server); string(got) != "last" || err != nil {
			t.Fatalf("read %q: %v", got, err)
		}
		must(server.Write([]byte("answer")))
		_ = server.Close()
		if got, err := io.ReadAll(client); string(got) != "answer" || err != nil {
			t.Fatalf("the half-closed client read %q: %v", got, err)
		}
		_ = client.Close()
	}
}

func TestLingerDecidesWhetherCloseResets(t *testing.T) {
	l := listen(t)
	for seconds, want := range map[int]error{0: syscall.ECONNRESET, -1: io.EOF} {
		server, client := connect(t, l)
		_, _, _ = server.SetLinger(0), server.SetLinger(seconds), server.Close()
		if _, err := client.Read(make([]byte, 1)); !errors.Is(err, want) {
			t.Errorf("linger %d: %v, want %v", seconds, err, want)
		}
	}
}

// A file that is being sent may lie on a disk that hangs.
func TestCloseNeitherWaitsForACallNorTakesItsDescriptor(t *testing.T) {
	server, client := connect(t, listen(t))
	err := must(server.SyscallConn()).Write(func(fd uintptr) bool {
		_ = server.Close()
		must(syscall.Write(int(fd), []byte("still")))
		return true
	})
	if got, end := io.ReadAll(client); string(got) != "still" || end != nil || err != nil {
		t.Errorf("read %q: %v, %v", got, end, err)
	}
}

func TestRawWritesWaitForRoom(t *testing.T) {
	server, client := connect(t, listen(t))
	full, sent := make(chan struct{}), 0
	received := make(chan int64)
	go func() {
		<-full
		n, _ := io.Copy(io.Discard, client)
		received <- n
	}()
	waits := 0
	err := must(server.SyscallConn()).Write(func(fd uintptr) bool {
		for block := make([]byte, 64<<10); waits == 0; {
			n, err := syscall.Write(int(fd), block)
			if err != nil {
				waits++
				close(full)
				return false
			}
			sent += n
		}
		return true
	})
	_ = server.Close()
	if got := <-received; got != int64(sent) || err != nil {
		t.Errorf("%d of %d bytes: %v", got, sent, err)
	}
}

// echo parks whenever it can, and reads and writes in pieces of random sizes.
func echo(c *socket.Conn, random *rand.Rand) {
	for {
		b := make([]byte, 1+random.IntN(1<<random.IntN(18)))
		n, err := c.TryRead(b)
		if err == socket.ErrWouldBlock {
			c.Park(func() { echo(c, random) })
			return
		}
		var parts net.Buffers
		for b = b[:n]; len(b) > 0; b = b[n:] {
			n = random.IntN(len(b) + 1)
			parts = append(parts, b[:n])
		}
		if _, failed := socket.WriteBuffers(c, &parts); failed != nil || err != nil {
			_ = c.Close()
			return
		}
	}
}

func TestNoByteAndNoEventIsLostOnOneCoreOrOnMany(t *testing.T) {
	for _, cores := range []int{1, 16} {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(cores))
		l := listen(t)
		var clients sync.WaitGroup
		for seed := range uint64(32) {
			server, client := connect(t, l)
			server.Go(func() { echo(server, rand.New(rand.NewPCG(seed, 1))) })
			clients.Go(func() {
				source := rand.NewChaCha8([32]byte{byte(seed)})
				random := rand.New(source)
				for range 40 {
					sent := make([]byte, 1+random.IntN(1<<random.IntN(21)))
					must(source.Read(sent))
					clients.Go(func() { _, _ = client.Write(sent) })
					got := make([]byte, len(sent))
					if _, err := io.ReadFull(client, got); err != nil || !bytes.Equal(got, sent) {
						t.Errorf("%d cores, seed %d: %d bytes do not come back: %v", cores, seed, len(sent), err)
						return
					}
				}
			})
		}
		clients.Wait()
	}
}

func TestARequestAndItsAnswerAllocateNothing(t *testing.T) {
	testkit.WithoutRace(t)
	server, client := connect(t, listen(t))
	in, out := make([]byte, 16), make([]byte, 1)
	var serve func()
	serve = func() {
		if n, err := server.TryRead(in); err == nil {
			_, _ = server.Write(in[:n])
			server.Park(serve)
		}
	}
	server.Park(serve)
	if n := testing.AllocsPerRun(1000, func() { _, _ = must(client.Write(out)), must(client.Read(out)) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
