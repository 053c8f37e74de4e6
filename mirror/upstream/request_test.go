package upstream_test

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
)

func readBy(method, target, header string) mirror.Passed {
	return mirror.Passed{Method: method, Target: target, Fields: sent(headerOf(header)), Client: "192.0.2.1"}
}

// rawOrigin answers each connection with a text, whose lines "|" separates. heads gets the head of each request in that form.
func rawOrigin(t *testing.T, response string) (url string, heads <-chan string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	got := make(chan string, 100)
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			var head string
			for lines := bufio.NewScanner(conn); lines.Scan() && lines.Text() != ""; {
				head += lines.Text() + "|"
			}
			got <- strings.ReplaceAll(head, l.Addr().String(), "origin")
			io.WriteString(conn, "HTTP/1.1 "+strings.ReplaceAll(response, "|", "\r\n"))
			conn.Close()
		}
	}()
	return "http://" + l.Addr().String(), got
}

// spelled returns the fields of lines in their order and spelling.
func spelled(header string) (fields mirror.Fields) {
	for line := range strings.SplitSeq(header, "|") {
		if name, value, ok := strings.Cut(line, ": "); ok {
			fields = append(fields, headers.NewField(name, value))
		}
	}
	return fields
}

const plainAnswer = "200 OK|Date: a|ETag: b|x-lower: c|Connection: close|Content-Length: 0||"

func TestAReadStaysOneListWhateverTheMirrorAdds(t *testing.T) {
	for name, origin := range map[string]struct {
		change func(*mirror.Options)
		adds   string
	}{
		"plain":       {func(*mirror.Options) {}, ""},
		"headers":     {func(o *mirror.Options) { o.Headers = map[string]string{"X-API-Version": "2"} }, "X-API-Version: 2|"},
		"token":       {func(o *mirror.Options) { o.Token = "the-token-of-the-node" }, "Authorization: Bearer the-token-of-the-node|"},
		"two servers": {func(o *mirror.Options) { o.Addresses = []string{o.Address, refusing} }, ""},
		"the second":  {func(o *mirror.Options) { o.Addresses = []string{refusing, o.Address} }, ""},
		"balanced":    {func(o *mirror.Options) { o.Addresses, o.Balance = []string{refusing, o.Address}, true }, ""},
		"hosts":       {func(o *mirror.Options) { o.Hosts = []string{"https://files.example"} }, ""},
		"tracing": {func(o *mirror.Options) {
			o.Inject = func(_ context.Context, h http.Header) { h.Set("Traceparent", "a") }
		}, "Traceparent: a|"},
	} {
		url, heads := rawOrigin(t, plainAnswer)
		r := newRig(t, func(o *mirror.Options) { o.Address = url; origin.change(o) })
		for _, row := range []struct{ target, header, want string }{
			{"/a?", "Host: shop.example|user-agent: a|Sec-CH-UA: b|Cookie: b=1|Accept: c|Cookie: a=2", "user-agent: a|Sec-CH-UA: b|Cookie: b=1|Accept: c|Cookie: a=2|"},
			{"//127.0.0.1:1/@s%2fp;b=[c]?b=%2F", "Connection: keep-alive|Keep-Alive: 5|TE: trailers|Proxy-Authorization: a|Upgrade: h2c", ""},
			{"/a", "Connection: close, x-hop|X-Hop: a|Content-Length: 5|Transfer-Encoding: chunked|Expect: 100-continue|:wish: a|User-Agent: ", ""},
			{"/a", "X-Forwarded-For: 192.0.2.2|" + strings.Join(slices.Concat(mirror.OtherPath, mirror.OtherMethod), ": a|") + ": a", ""},
		} {
			reply, err := r.Pass(t.Context(), mirror.Passed{Method: "GET", Target: row.target, Fields: spelled(row.header), Client: "192.0.2.1"})
			if err != nil {
				t.Fatal(name, err)
			}
			reply.Body().Close()
			if got, want := <-heads, "GET "+row.target+" HTTP/1.1|Host: origin|"+row.want+"X-Forwarded-For: 192.0.2.1|"+origin.adds; got != want {
				t.Errorf("%s: the origin got\n%s, want\n%s", name, got, want)
			}
			if got := string(reply.AppendHeader(nil)); !reply.IsList() || got != "Date: a\r\nETag: b\r\nx-lower: c\r\n" {
				t.Errorf("%s: the client gets %q; it is a list: %t", name, got, reply.IsList())
			}
		}
	}
}

func TestAHeaderKeepsItsSpellingInEachKindOfRequest(t *testing.T) {
	const header = "Sec-WebSocket-Key: a|user-agent: b|X-B3-TraceId: c"
	url, heads := rawOrigin(t, plainAnswer)
	r := newRig(t, func(o *mirror.Options) { o.Address, o.Forward = url, []string{"*"} })
	check := func(kind string) {
		got := <-heads
		for line := range strings.SplitSeq(header, "|") {
			if !strings.Contains(got, "|"+line+"|") || strings.Count(strings.ToLower(got), "|"+strings.ToLower(line[:10])) != 1 {
				t.Errorf("%s: the origin got %s", kind, got)
			}
		}
	}
	for kind, p := range map[string]mirror.Passed{
		"write":     {Method: "DELETE"},
		"handshake": {Method: "GET", WebSocket: true},
		"login":     {Method: "GET", Fields: spelled("authorization: NTLM a")},
	} {
		p.Target, p.Fields = "/a", append(p.Fields, spelled(header)...)
		reply, err := r.Pass(t.Context(), p)
		if err != nil {
			t.Fatal(kind, err)
		}
		reply.Body().Close()
		check(kind)
	}
	if _, err := r.Send(t.Context(), mirror.Passed{Method: "DELETE", Target: "/a", Fields: spelled("via: 1|Via: 2")}); err != nil {
		t.Fatal(err)
	}
	if got := <-heads; !strings.Contains(got, "|via: 1|via: 2|") {
		t.Errorf("the lines of one header have another order: %s", got)
	}
	name := r.options.NameOf("/a", spelled(header))
	ctx, ticket := r.options.NewTicket(t.Context(), name, spelled(header))
	if _, err := r.Lookup(ctx, name, nil); err != nil || ticket.Take() != nil {
		t.Fatal(err)
	}
	check("fetch")
}

func TestAResponseLosesOnlyWhatConcernsItsConnection(t *testing.T) {
	for response, want := range map[string]string{
		"200 OK|Date: a|set-cookie: b=1|Set-Cookie: a=2|Keep-Alive: 5|Proxy-Authenticate: a|Connection: close|Content-Length: 2||ab": "200 Date: a|set-cookie: b=1|Set-Cookie: a=2|ab <nil>",
		"200 OK|Date: a|Transfer-Encoding: chunked||2|ab|0||":                                                                        "200 Date: a|ab <nil>",
		"200 OK|Date: a|Transfer-Encoding: chunked||2|ab|":                                                                           "200 Date: a|ab unexpected EOF",
		"200 OK|Date: a|Content-Length: 3||ab":                                                                                       "200 Date: a|ab unexpected EOF",
		"103 Early Hints||HTTP/1.1 304 Not Modified|Date: a||":                                                                       "304 Date: a| <nil>",
		"200 OK|Date: a||ab": "200 Date: a|ab <nil>",
		"200 OK|Date: a|Connection: X-Hop|X-Hop: a|Content-Length: 0||":                 "200 Date: a| <nil>",
		"200 OK|Date: a|A b: c|Content-Length: 0||":                                     "200 Date: a| <nil>",
		"302 Found|Date: a|Location: /base/b|Content-Length: 0||":                       "302 Date: a|Location: /b| <nil>",
		"403 Forbidden|Date: a|content-type: text/plain|Content-Length: 10||not for me": "403 content-type: text/plain|Date: a|not for me <nil>",
	} {
		url, _ := rawOrigin(t, response)
		r := newRig(t, func(o *mirror.Options) { o.Address = url + "/base" })
		reply, err := r.Pass(t.Context(), readBy("GET", "/a", ""))
		if err != nil {
			t.Fatal(response, err)
		}
		body, err := io.ReadAll(reply.Body())
		reply.Body().Close()
		if got := strings.ReplaceAll(fmt.Sprintf("%d %s%s %v", reply.StatusCode, reply.AppendHeader(nil), body, err), "\r\n", "|"); got != want {
			t.Errorf("%s:\n got %s\nwant %s", response, got, want)
		}
	}
}

func TestAnAnswerToAnUnreadUploadIsWhole(t *testing.T) {
	text, upload := strings.Repeat("a", 20_000), make([]byte, 8<<20)
	url, heads := rawOrigin(t, "413 Too Large|Content-Length: 20000||"+text)
	r := newRig(t, func(o *mirror.Options) { o.Address = url })
	for range 20 {
		resp, err := r.Send(t.Context(), mirror.Passed{Method: "PUT", Target: "/a", Body: io.MultiReader(bytes.NewReader(upload)), Length: int64(len(upload))})
		if <-heads; err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(resp.Body)
		if resp.Body.Close(); string(got) != text {
			t.Fatalf("%d bytes, %v", len(got), err)
		}
	}
}

// A stream of HTTP/2 would hold a whole window for a client that reads nothing.
func TestAnOriginIsAskedByHTTP2OnlyIfItHasNothingElse(t *testing.T) {
	for offered, want := range map[string]int{"h2 http/1.1": 1, "h2": 2} {
		var handshakes, sent atomic.Int64
		origin := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			body, _ := io.ReadAll(req.Body)
			fmt.Fprint(w, req.ProtoMajor, string(body))
			for piece := make([]byte, 16<<10); req.URL.Path == "/endless" && req.Context().Err() == nil; sent.Add(int64(len(piece))) {
				w.Write(piece)
			}
		}))
		origin.EnableHTTP2, origin.Config.ErrorLog = true, log.New(io.Discard, "", 0)
		origin.TLS = &tls.Config{NextProtos: []string{"h2", "http/1.1"}, GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			if handshakes.Add(1); offered == "h2" && !slices.Contains(hello.SupportedProtos, "h2") {
				return &tls.Config{NextProtos: []string{"other"}}, nil // Go's own server would put up with HTTP/1.1
			}
			return nil, nil
		}}
		origin.StartTLS()
		t.Cleanup(origin.Close)
		ca := filepath.Join(t.TempDir(), "ca.pem")
		if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: origin.Certificate().Raw}), 0o600); err != nil {
			t.Fatal(err)
		}
		r := newRig(t, func(o *mirror.Options) { o.Address, o.TLS.CA = origin.URL, ca })
		ask := func() {
			for _, p := range []mirror.Passed{{Method: "GET"}, {Method: "POST", Body: io.MultiReader(strings.NewReader("!")), Length: 1}} {
				p.Target = "/"
				resp, err := r.Send(t.Context(), p)
				if err != nil {
					t.Fatal(offered, err)
				}
				if got, _ := io.ReadAll(resp.Body); string(got) != fmt.Sprint(want)+"!"[:p.Length] {
					t.Errorf("%s: %s got %q", offered, p.Method, got)
				}
				resp.Body.Close()
			}
		}
		ask()
		before := handshakes.Load()
		if got := r.lookup("a#", "", nil); got.err != nil || string(got.rec.Document) != fmt.Sprint(want) || handshakes.Load() != before {
			t.Errorf("%s: a fetch got %+v, after %d further handshakes", offered, got, handshakes.Load()-before)
		}
		if want == 1 {
			continue
		}
		unread, err := r.Send(t.Context(), mirror.Passed{Method: "GET", Target: "/endless"})
		if err != nil {
			t.Fatal(err)
		}
		for last := int64(-1); sent.Load() != last; ask() {
			last = sent.Load()
		}
		if unread.Body.Close(); sent.Load() > 300<<10 {
			t.Errorf("%d bytes wait for a client that reads nothing", sent.Load())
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
