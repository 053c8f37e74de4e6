package http

import (
	"bufio"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// portOf returns a port whose only record has so many instances, in three zones.
func portOf(tb testing.TB, instances int) *port {
	tb.Helper()
	p := hitPort(tb, false)
	p.server.reader.answerer.Engine.(*oneRecord).answer.Record = testRecord(instances)
	p.setLimits(p.server.options.Limits)
	return p
}

// serveOn serves a connection until its client closes it.
func (p *port) serveOn(c net.Conn) {
	addr := addrOf(c.RemoteAddr())
	served := p.newConn(c, addr, p.clients.Connect(addr, 0), p.anyEngine())
	served.serve(served)
}

// A countingConn counts what is written to it by itself, and not together with something else.
type countingConn struct {
	*net.TCPConn
	alone atomic.Int32
}

func (s *countingConn) Write(b []byte) (int, error) {
	s.alone.Add(1)
	return s.TCPConn.Write(b)
}

func connected(t *testing.T) (client net.Conn, server *countingConn) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if client, err = net.Dial("tcp", listener.Addr().String()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	_ = client.SetDeadline(time.Now().Add(testkit.Patience))
	accepted, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	return client, &countingConn{TCPConn: accepted.(*net.TCPConn)}
}

// Short answers fit into fasthttp's buffer with their headers, longer ones leave together
// with them, and the longest are written in pieces. The client sends all requests at once.
func TestAnswersOfAllLengths(t *testing.T) {
	for instances := 1; instances < 1000; instances += 1 + instances/4 {
		p := portOf(t, instances)
		client, server := connected(t)
		go p.serveOn(server)
		targets := map[string]int{"/v1/services/web": instances, "/v1/services/web?zone=eu-1a": (instances + 2) / 3}
		answers := bufio.NewReader(client)
		for target, want := range targets {
			var requests [3]*http.Request
			for i, method := range []string{"GET", "HEAD", "GET"} {
				requests[i], _ = http.NewRequest(method, "http://edge"+target, nil)
				if err := requests[i].Write(client); err != nil {
					t.Fatal(err)
				}
			}
			for _, r := range requests {
				answer, err := http.ReadResponse(answers, r)
				if err != nil {
					t.Fatalf("%d instances, %s %s: %v", instances, r.Method, target, err)
				}
				body, err := io.ReadAll(answer.Body)
				if r.Method == "HEAD" && err == nil && len(body) == 0 && answer.ContentLength > 0 {
					continue
				}
				var got struct{ Instances []struct{ ID string } }
				if err != nil || json.Unmarshal(body, &got) != nil || len(got.Instances) != want {
					t.Fatalf("%d instances, %s %s: %d instances in %d bytes, %v; want %d", instances, r.Method, target, len(got.Instances), len(body), err, want)
				}
			}
		}
	}
}

func TestABodyLeavesWithItsHeaders(t *testing.T) {
	for _, instances := range []int{70, 200, 400} {
		client, server := connected(t)
		p := portOf(t, instances)
		go p.serveOn(server)
		for range 3 {
			request, _ := http.NewRequest("GET", "http://edge/v1/services/web", nil)
			if err := request.Write(client); err != nil {
				t.Fatal(err)
			}
			answer, err := http.ReadResponse(bufio.NewReader(client), request)
			if err != nil {
				t.Fatal(err)
			}
			if body, err := io.ReadAll(answer.Body); err != nil || len(body) <= shortBody || len(body) >= longWrite {
				t.Fatalf("%d instances have %d bytes, %v; want between %d and %d", instances, len(body), err, shortBody, longWrite)
			}
		}
		if n := server.alone.Load(); n != 0 {
			t.Errorf("%d instances: %d further writes, want 0", instances, n)
		}
	}
}

func TestAnswersOfAnyLengthAllocateNothing(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector makes pools drop what they hold")
	}
	const requests = 2000
	for _, instances := range []int{4, 70, 200, 400} {
		for _, target := range []string{"/v1/services/web", "/v1/services/web?zone=eu-1a"} {
			p := portOf(t, instances)
			request := []byte("GET " + target + " HTTP/1.1\r\nHost: edge\r\n\r\n")
			var before, after runtime.MemStats
			p.serveOn(&loopConn{request, 100})
			runtime.ReadMemStats(&before)
			p.serveOn(&loopConn{request, requests})
			runtime.ReadMemStats(&after)
			if n := after.Mallocs - before.Mallocs; n > requests/10 {
				t.Errorf("%d instances, %s: %d allocations for %d answers, want none for most", instances, target, n, requests)
			}
		}
	}
}
