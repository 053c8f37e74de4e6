package server_test

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/testkit"
)

// cannedSite starts an origin that allocates nothing for a request, and returns its address. It has no robots.txt,
// and gives users another page than strangers. A "####" in the users' page is new each time, like the token of a form.
func cannedSite(t *testing.T, forStrangers, forUsers string) string {
	page := func(body string) []byte {
		return fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nDate: Mon, 01 Jan 2024 00:00:00 GMT\r\n%s\r\n%s\r\nContent-Length: %d\r\n\r\n%s$", aPage, calledPrivate, len(body)+1, body)
	}
	strangers, missing := page(forStrangers), []byte("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n")
	serve := func(c net.Conn) {
		defer c.Close()
		in, users := bufio.NewReader(c), page(forUsers)
		token := bytes.Index(users, []byte("####"))
		for served, answer := 0, strangers; ; {
			switch line, err := in.ReadSlice('\n'); {
			case err != nil:
				return
			case bytes.HasPrefix(line, []byte("GET /robots.txt")), bytes.HasPrefix(line, []byte("GET /sitemap.xml")):
				answer = missing
			case bytes.Contains(line, []byte("session=")):
				if served, answer = served+1, users; token >= 0 {
					for i := range 4 {
						users[token+i] = 'a' + byte(served>>(4*i))%16
					}
				}
			case len(line) == len("\r\n"):
				_, _ = c.Write(answer) // the next read fails too
				answer = strangers
			}
		}
	}
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	var accepting sync.WaitGroup
	accepting.Go(func() {
		for c, err := listener.Accept(); err == nil; c, err = listener.Accept() {
			go serve(c) // it ends when the node closes its connections
		}
	})
	t.Cleanup(func() {
		listener.Close()
		accepting.Wait()
	})
	return "http://" + listener.Addr().String()
}

func TestAUsersPagePassesWithFewAllocations(t *testing.T) {
	testkit.WithoutRace(t)
	const most = 40
	paths := strings.Fields("/0 /1 /2 /3 /4 /5 /6 /7")
	public := linksTo(paths...) + strings.Repeat("x", 1000)
	for _, c := range []struct{ name, forStrangers, forUsers string }{
		{"no public page links to it", "", public},
		{"the stranger gets the same", public, public},
		{"each view has a token", public + "none", public + "####"},
	} {
		address := cannedSite(t, c.forStrangers, c.forUsers)
		n := start(t, nil, withProfile("site"), func(c *config) { c.mirror.Address = address })
		conn, answer := n.dial(), make([]byte, 4096)
		var requests [][]byte
		for _, path := range paths {
			requests = append(requests, []byte(head("GET "+path, slices.Concat(usualHits[1].headers, []string{"cookie: session=1"})...)))
		}
		asked := 0
		ask := func() {
			asked++
			for must(conn.Write(requests[asked%len(requests)])); answer[must(conn.Read(answer))-1] != '$'; {
			}
		}
		// The count includes the stranger's visits and the forecast's sample, both of which become rare.
		allocations := most + 1.0
		for round := 0; round < 30 && allocations > most; round++ {
			allocations = testing.AllocsPerRun(traffic.SampleSize, ask)
		}
		if passed := n.Stats().Passed["credentials"]; allocations > most || passed != uint64(asked) {
			t.Errorf("%s: %v allocations, want at most %d; %d of %d requests have passed", c.name, allocations, most, passed, asked)
		}
	}
}
