package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"strconv"

	"github.com/edgecache/edgecache/registry/registrytest"
)

// http2Hits are a mirror's hits over HTTP/2, with this many requests under way on each connection.
// All connections together have as many as wrk has over HTTP/1.1.
type http2Hits struct{ streams int }

const http2Registry = `  - {name: api, type: http, address: "http://%s", listen: %q, listen_tls: {cert: %q, key: %q}, http2: true}
`

func (h http2Hits) contest() contest {
	return contest{ours: h.startNode, peers: []starter{h.startNginx}, lasting: true}
}

func (h http2Hits) startNode(ctx context.Context, b *bench) (*entrant, error) {
	o, c, err := b.originAndCertificate()
	if err != nil {
		return nil, err
	}
	ports, err := registrytest.FreePorts(1)
	if err != nil {
		return nil, err
	}
	address := "127.0.0.1:" + ports[0]
	n, err := b.startNode(ctx, "http2", fmt.Sprintf(http2Registry, o.address, address, c.file, c.keyFile))
	if err != nil {
		return nil, err
	}
	return h.enter(b, &entrant{name: "edgecache", server: n.process, node: n}, address, c, o)
}

func (h http2Hits) startNginx(ctx context.Context, b *bench) (*entrant, error) {
	o, c, err := b.originAndCertificate()
	if err != nil {
		return nil, err
	}
	server, address, err := b.startNginx(ctx, o.address, "ssl http2", nginxPlain.directives+fmt.Sprintf(nginxTLS, c.file, c.keyFile))
	if err != nil {
		return nil, err
	}
	return h.enter(b, &entrant{name: "nginx", server: server}, address, c, o)
}

func (b *bench) originAndCertificate() (*quickOrigin, certificate, error) {
	o, err := b.newQuickOrigin(`"1"`)
	if err != nil {
		return nil, certificate{}, err
	}
	c, err := b.newCertificate()
	return o, c, err
}

// enter gives a server its load, and lets it store the answer.
func (h http2Hits) enter(b *bench, e *entrant, address string, c certificate, o *quickOrigin) (*entrant, error) {
	url := "https://" + address + originPath + crawlName(0)
	e.watch = func() (verdict, error) { return workload{}.watchOrigin(o), nil }
	e.load = h.load(b, url)
	return e, c.servesHTTP2(url, originBody(originPath, crawlName(0)))
}

func (h http2Hits) load(b *bench, url string, headers ...string) func(int) (generator, error) {
	return func(int) (generator, error) {
		return h2load(b, connections/h.streams, h.streams, headers, url)
	}
}

// h2load returns a load of a URL, or of "-i" and a file with URLs.
func h2load(b *bench, conns, streams int, headers []string, urls ...string) (generator, error) {
	log, err := b.writeNew("h2load.log", "")
	args := []string{"-c", strconv.Itoa(conns), "-m", strconv.Itoa(streams), "-D", "1h", "--log-file", log}
	for _, line := range headers {
		args = append(args, "-H", line)
	}
	return generator{"h2load", "nghttp2-client", append(args, urls...), func(string) (float64, error) { return answersInLog(log) }}, err
}

// answersInLog counts the lines of h2load's log, because an interrupted h2load reports nothing.
func answersInLog(file string) (float64, error) {
	log, err := os.ReadFile(file)
	all, good := bytes.Count(log, []byte("\n")), 0
	for line := range bytes.Lines(log) {
		if _, rest, _ := bytes.Cut(line, []byte("\t")); bytes.HasPrefix(rest, []byte("200\t")) {
			good++
		}
	}
	if good < all {
		return 0, fmt.Errorf("%d of %d requests failed", all-good, all)
	}
	return float64(all), err
}

// servesHTTP2 checks the body, the protocol and the cipher of a URL.
func (c certificate) servesHTTP2(url string, want []byte) error {
	client := &http.Client{Timeout: local.Timeout, Transport: &http.Transport{
		DisableCompression: true, ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{RootCAs: c.pool},
	}}
	defer client.CloseIdleConnections()
	resp, body, err := getWith(client, url)
	switch {
	case err != nil:
		return err
	case !bytes.Equal(body, want):
		return fmt.Errorf("%s: other bytes than the origin's: %q", url, body)
	case resp.ProtoMajor != 2 || resp.TLS.CipherSuite != tls.TLS_AES_128_GCM_SHA256:
		return fmt.Errorf("%s: %s with %s, but HTTP/2 with TLS_AES_128_GCM_SHA256 expected", url, resp.Proto, tls.CipherSuiteName(resp.TLS.CipherSuite))
	}
	return nil
}
