//go:build linux

package jobs_test

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// A recorder stands before a node, and keeps what clients send. An install may be only two
// requests, too few for a forecast, and a real client would take minutes to make enough.
type recorder struct {
	address string // where it listens
	t       testing.TB
	node    string

	mu   sync.Mutex   // protects sent and its buffers
	sent []*recording // by connection
}

type recording struct {
	from string // the client's address, without its port
	bytes.Buffer
}

// startRecorder uses no [relay.Relay], behind which all visitors of a site would have one address.
func startRecorder(t testing.TB, node string) *recorder {
	r := &recorder{address: testkit.Address(t), t: t, node: node}
	listener := testkit.Listen(t, r.address)
	var running sync.WaitGroup
	running.Go(func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			running.Go(func() { r.carry(client) })
		}
	})
	t.Cleanup(func() {
		listener.Close()
		running.Wait()
	})
	return r
}

// carry passes a connection on until either side or the test ends.
func (r *recorder) carry(client net.Conn) {
	defer client.Close()
	defer context.AfterFunc(r.t.Context(), func() { client.Close() })()
	sent := &recording{from: client.RemoteAddr().(*net.TCPAddr).IP.String()}
	server, err := dialerAt(sent.from).Dial("tcp", r.node)
	if err != nil {
		return // the client sees that its connection ends
	}
	defer server.Close()
	r.mu.Lock()
	r.sent = append(r.sent, sent)
	r.mu.Unlock()
	go func() {
		defer client.Close()
		_, _ = io.Copy(client, server) // an error ends the connection
	}()
	_, _ = io.Copy(relay.WriterFunc(func(p []byte) (int, error) { // as above
		r.mu.Lock()
		sent.Write(p)
		r.mu.Unlock()
		return server.Write(p)
	}), client)
}

// dialerAt connects from an address of the loopback. It does not bind the usual one, whose ports all trials share.
func dialerAt(address string) *net.Dialer {
	if address == insider {
		return new(net.Dialer)
	}
	return &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}
}

func (r *recorder) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sent = nil
}

// replay sends all recorded requests again and again, until the node has found something for this many.
// With onlyPages, it leaves out a browser's files, and its event streams, which never end.
func (r *recorder) replay(least int, onlyPages bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for found, turns := 0, 0; found < least && turns < least; turns++ {
		for _, sent := range r.sent {
			requests := bufio.NewReader(bytes.NewReader(sent.Bytes()))
			for req, err := http.ReadRequest(requests); err == nil; req, err = http.ReadRequest(requests) {
				if onlyPages && !isPageView(req) {
					continue
				}
				if r.send(req, sent.from) != http.StatusNotFound {
					found++
				}
			}
		}
	}
}

// isPageView also recognizes the requests with which the routers of Turbo and SvelteKit load a page.
func isPageView(req *http.Request) bool {
	return strings.HasPrefix(req.Header.Get("Accept"), "text/html") || strings.HasSuffix(req.URL.Path, "/__data.json")
}

// send returns the status. It reads only the start of a large body, and follows no redirect.
func (r *recorder) send(req *http.Request, from string) int {
	body, err := io.ReadAll(req.Body)
	must(r.t, err)
	req.URL.Scheme, req.URL.Host, req.RequestURI, req.Body = "http", r.node, "", io.NopCloser(bytes.NewReader(body))
	if len(body) == 0 {
		req.Body = nil
	}
	transport := &http.Transport{DialContext: dialerAt(from).DialContext, ResponseHeaderTimeout: testkit.Patience, DisableKeepAlives: true, DisableCompression: true}
	res, err := transport.RoundTrip(req)
	must(r.t, err)
	defer res.Body.Close()
	_, _ = io.CopyN(io.Discard, res.Body, 2*small) // most bodies end before
	return res.StatusCode
}
