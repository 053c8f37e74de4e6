//go:build linux

package jobs_test

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// A recorder stands before a node, and keeps what clients send. An install may be only two
// requests, too few for a forecast, and a real client would take minutes to make enough.
type recorder struct {
	*relay.Relay
	t    testing.TB
	node string

	mu   sync.Mutex      // protects sent and its buffers
	sent []*bytes.Buffer // by connection
}

func startRecorder(t testing.TB, node string) *recorder {
	r := &recorder{Relay: relay.Start(t, testkit.Address(t), node), t: t, node: node}
	r.Tap(func(client, server io.Writer) (io.Writer, io.Writer) {
		r.mu.Lock()
		defer r.mu.Unlock()
		sent := new(bytes.Buffer)
		r.sent = append(r.sent, sent)
		return client, relay.WriterFunc(func(p []byte) (int, error) {
			r.mu.Lock()
			sent.Write(p)
			r.mu.Unlock()
			return server.Write(p)
		})
	})
	return r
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
				if onlyPages && req.Header.Get("Sec-Fetch-Dest") != "document" {
					continue
				}
				if r.send(req) != http.StatusNotFound {
					found++
				}
			}
		}
	}
}

// send returns the status. It reads only the start of a large body, and follows no redirect.
func (r *recorder) send(req *http.Request) int {
	body, err := io.ReadAll(req.Body)
	must(r.t, err)
	req.URL.Scheme, req.URL.Host, req.RequestURI, req.Body = "http", r.node, "", io.NopCloser(bytes.NewReader(body))
	if len(body) == 0 {
		req.Body = nil
	}
	res, err := plainClient.Transport.RoundTrip(req)
	must(r.t, err)
	defer res.Body.Close()
	_, _ = io.CopyN(io.Discard, res.Body, 2*small) // most bodies end before
	return res.StatusCode
}
