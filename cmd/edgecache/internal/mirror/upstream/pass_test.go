package upstream_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

func readBy(method, target, header string) mirror.Passed {
	return mirror.Passed{Method: method, Target: target, Fields: sent(headerOf(header)), Client: "192.0.2.1"}
}

// exchanged describes what the origin and the client have got.
func (r *rig) exchanged(reply *outbound.Reply) string {
	defer reply.Body().Close()
	lines := strings.Split(string(reply.AppendHeader(nil)), "\r\n")
	for i, line := range lines {
		if strings.HasPrefix(line, "Date: ") {
			lines[i] = "Date"
		}
	}
	slices.Sort(lines)
	body, err := io.ReadAll(reply.Body())
	req := r.last()
	return fmt.Sprintf("%s %s at %s, %q: %d %q, %d bytes %q %v, fails %t", req.Method, req.RequestURI, req.Host, req.Header,
		reply.StatusCode, lines, reply.ContentLength, body, err, mirror.Fails(reply.Response()))
}

// passesAsSent compares the two ways of a request, and reports whether its reply stays a list.
func (r *rig) passesAsSent(p mirror.Passed) (list bool) {
	r.t.Helper()
	var got, want string
	reply, err := r.Pass(r.t.Context(), p)
	if got = fmt.Sprint(err); err == nil {
		list = reply.IsList()
		got = r.exchanged(reply)
	}
	p.Header = p.Fields.Header()
	resp, err := r.Send(r.t.Context(), p)
	if want = fmt.Sprint(err); err == nil {
		want = r.exchanged(outbound.ReplyOf(resp))
	}
	if got != want {
		r.t.Errorf("%s %s %q:\n got %s\nwant %s", p.Method, p.Target, p.Fields, got, want)
	}
	return list
}

func TestARelayedReadReachesTheOriginLikeAnyOther(t *testing.T) {
	for name, origin := range map[string]struct {
		relays bool
		change func(*mirror.Options)
	}{
		"plain":         {true, nil},
		"base path":     {true, func(o *mirror.Options) { o.Address += "/v%2F1/" }},
		"preserve_host": {true, func(o *mirror.Options) { o.PreserveHost = true }},
		"headers":       {false, func(o *mirror.Options) { o.Headers = map[string]string{"User-Agent": "node"} }},
		"token":         {false, func(o *mirror.Options) { o.Token = "the-token-of-the-node" }},
		"two servers":   {false, func(o *mirror.Options) { o.Addresses = []string{refusing, o.Address} }},
		"tracing": {false, func(o *mirror.Options) {
			o.Inject = func(_ context.Context, h http.Header) { h.Set("Traceparent", "a") }
		}},
	} {
		r := newRig(t, origin.change)
		for _, row := range []struct {
			usual                  bool
			method, target, header string
		}{
			{true, "GET", "/", ""},
			{true, "HEAD", "/a?", "Host: shop.example|User-Agent: a|Cookie: b=1|Cookie: a=2|Authorization: Bearer a"},
			{true, "GET", `//127.0.0.1:1/@s%2fp\|ä;b=[c]?b=%2F&a=|%`, "Connection: keep-alive|Keep-Alive: 5|Te: trailers|Proxy-Authorization: a|Upgrade: h2c"},
			{true, "GET", "/a", "Connection: close|Content-Length: 5|Transfer-Encoding: chunked|Expect: 100-continue|:wish: a"},
			{true, "GET", "/a", "X-Forwarded-For: 192.0.2.2|" + strings.Join(slices.Concat(mirror.OtherPath, mirror.OtherMethod), ": a|") + ": a"},
			{true, "GET", "/a", strings.Repeat("A: b|", 100)},
			{false, "GET", "/a", "Connection: X-Hop|X-Hop: a"},
			{false, "GET", "/a", "Authorization: NTLM a"},
			{false, "GET", "/a", "A: b\r\nC: d"},
			{false, "GET", "/a", "User-Agent: a|User-Agent: b"},
			{false, "GET", "/a", "User-Agent: "},
			{false, "GET", "/a/../b", ""},
			{false, "OPTIONS", "/a", ""},
			{false, "TRACE", "/a", ""},
		} {
			if strings.Contains(row.header, "\n") && !origin.relays { // the error names the servers in the order of their failures
				continue
			}
			if list := r.passesAsSent(readBy(row.method, row.target, row.header)); list != (row.usual && origin.relays) {
				t.Errorf("%s: %+v is relayed: %t", name, row, list)
			}
		}
	}
}

func TestARelayedResponseReachesTheClientLikeAnyOther(t *testing.T) {
	r := newRig(t, func(o *mirror.Options) { o.Address += "/base" })
	for response, usual := range map[string]bool{
		"200 OK|Date: a|set-cookie: b=1|Set-Cookie: a=2|Keep-Alive: 5|Proxy-Authenticate: a|Connection: close|Content-Length: 2||ab": true,
		"200 OK|Date: a|Transfer-Encoding: chunked||2|ab|0||":                                                                        true,
		"200 OK|Date: a|Transfer-Encoding: chunked||2|ab|":                                                                           true,
		"200 OK|Date: a|Content-Length: 3||ab":                                                                                       true,
		"103 Early Hints||HTTP/1.1 304 Not Modified|Date: a||":                                                                       true,
		"200 OK|Content-Length: 2||ab":                                                                                               false,
		"200 OK|Date: a||ab":                                                                                                         false,
		"200 OK|Date: a|Connection: X-Hop|X-Hop: a|Content-Length: 0||":                                                              false,
		"200 OK|Date: a|A b: c|Content-Length: 0||":                                                                                  false,
		"200 OK|Date: a|Content-Length: 1|Content-Length: 2||ab":                                                                     false,
		"302 Found|Date: a|Location: /base/b|Content-Length: 0||":                                                                    false,
		"403 Forbidden|Date: a|Content-Type: text/plain|Content-Length: 23||API rate limit exceeded":                                 false,
		"101 Switching Protocols|Upgrade: websocket||":                                                                               false,
	} {
		r.answerRaw("HTTP/1.1 " + strings.ReplaceAll(response, "|", "\r\n"))
		if list := r.passesAsSent(readBy("GET", "/a", "")); list != usual {
			t.Errorf("%s is relayed: %t", response, list)
		}
	}
}

func TestARelayedReadEndsWithItsContextOrItsBody(t *testing.T) {
	for _, byContext := range []bool{true, false} {
		r, left, read := newRig(t, nil), make(chan struct{}), make(chan error)
		r.handle(func(w http.ResponseWriter, req *http.Request) {
			w.(http.Flusher).Flush()
			<-req.Context().Done()
			close(left)
		})
		ctx, cancel := context.WithCancel(t.Context())
		t.Cleanup(cancel)
		reply, err := r.Pass(ctx, readBy("GET", "/a", ""))
		if err != nil || !reply.IsList() {
			t.Fatalf("%+v, %v", reply, err)
		}
		go func() {
			_, err := io.ReadAll(reply.Body())
			read <- err
		}()
		if byContext {
			cancel()
		} else {
			reply.Body().Close()
		}
		if <-read == nil {
			t.Error("the body seems whole")
		}
		<-left
	}
}

func TestARelayedReadHasTheTimeout(t *testing.T) {
	r := newRig(t, func(o *mirror.Options) { o.Timeout = 20 * time.Millisecond })
	r.handle(func(_ http.ResponseWriter, req *http.Request) { <-req.Context().Done() })
	if _, err := r.Pass(t.Context(), readBy("GET", "/a", "")); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}
