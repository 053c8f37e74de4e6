package server_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/server"
	"github.com/edgecache/edgecache/registry"
)

// pipes is a listener in memory.
type pipes struct {
	net.Listener
	came chan net.Conn
}

func (p pipes) Accept() (net.Conn, error) {
	if c, ok := <-p.came; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (p pipes) Close() error {
	close(p.came)
	return nil
}

// flood is an origin that reads each upload, and answers without an end.
type flood struct{ server.Upstream }

func (flood) Pass(_ context.Context, r mirror.Passed) (*outbound.Reply, error) {
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		return nil, err
	}
	return outbound.ReplyOf(&http.Response{StatusCode: 200, Header: http.Header{}, ContentLength: -1, Body: io.NopCloser(zeros{})}), nil
}

func TestSlowClientsGoOnAndThoseThatCrawlLoseTheirConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		engine := must(cache.New(cache.Defaults()))
		ports := must(httpd.New(httpd.Defaults(), adminOptions(), httpd.Deps{
			Answerer: &registry.Answerer{Engine: engine}, Control: engine, Ready: func() (bool, []registry.Fault) { return true, nil },
		}))
		defer ports.Close()
		options, l := mirror.Defaults(), pipes{came: make(chan net.Conn)}
		s := server.New("api", ports.Mirror("api", ":0"), server.Setup{Options: &options, Upstream: flood{}}, slog.New(slog.DiscardHandler))
		port := server.NewPort(l, ports.Mirror("", ":0"), slog.New(slog.DiscardHandler))
		port.Serve(s)
		defer port.Close()
		// moves reports whether a client that pauses before each of five pieces gets them across.
		moves := func(move func([]byte) (int, error), size int, pause time.Duration) bool {
			for range 5 {
				time.Sleep(pause)
				if _, err := move(make([]byte, size)); err != nil {
					return false
				}
			}
			return true
		}
		dial := func() net.Conn {
			ours, theirs := net.Pipe()
			l.came <- theirs
			must(io.WriteString(ours, head("OPTIONS /a", "Content-Length: 327680")))
			return ours
		}
		if moves(dial().Write, 1<<10, 4*time.Second) {
			t.Error("an upload of 256 bytes a second goes on")
		}
		c := dial()
		read := func(b []byte) (int, error) { return io.ReadFull(c, b) }
		if !moves(c.Write, 64<<10, 4*time.Second) || !moves(read, 256<<10, 20*time.Second) {
			t.Error("a slow client has lost its connection")
		}
		if moves(read, 256<<10, 31*time.Second) {
			t.Error("a client that takes nothing for 31 s goes on")
		}
	})
}

func onBothSockets(t *testing.T, change func(*config), test func(t *testing.T, n *node)) {
	for _, standard := range []bool{false, true} {
		t.Run(fmt.Sprint("standard=", standard), func(t *testing.T) {
			t.Parallel()
			test(t, start(t, answers("hello"), change, func(c *config) { c.http.StandardSockets = standard }))
		})
	}
}

func TestPipelinedRequestsMayBeCutAnywhereAndEndWithAHalfClose(t *testing.T) {
	request := head("GET /a")
	onBothSockets(t, func(*config) {}, func(t *testing.T, n *node) {
		c := n.dial()
		for cut := range len(request) {
			first := c.send(request + request[:cut]).reply("GET")
			if second := c.send(request[cut:]).reply("GET"); first.body != "hello" || second.body != "hello" {
				t.Fatalf("cut at %d: %s, and then %s", cut, first, second)
			}
		}
		_ = c.send(request + request).Conn.(*net.TCPConn).CloseWrite()
		first, second := c.reply("GET"), c.reply("GET")
		if first.body != "hello" || second.body != "hello" || !c.ended() {
			t.Error("a half-closed client does not get its answers and then the end")
		}
	})
}

func TestIdleConnectionsEndAfterTheirTime(t *testing.T) {
	onBothSockets(t, func(c *config) { c.http.Limits.Idle = 2 * time.Second }, func(t *testing.T, n *node) {
		asked, silent := n.dial().send(head("GET /a")), n.dial()
		if asked.reply("GET"); !asked.ended() || !silent.ended() {
			t.Error("an idle connection stays open")
		}
		testkit.Until(t, "no connection counts", func() bool { return n.Stats().Connections == 0 })
	})
}
