package simulation

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"

	"github.com/edgecache/edgecache/cache"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/server"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

// A front is an origin, with the configuration of the mirror that each node runs for it from its next start.
type front struct {
	origin           http.RoundTripper
	ofHTTP, ofMirror string // keys of the section http and of the registry, as in a flow mapping of YAML
}

// A proxy is the real mirror of one process, with pipes in place of sockets.
type proxy struct {
	options  mirror.Options
	http     httpd.Options
	registry cache.Registry
	upstream *upstream.Source
	ports    *httpd.Server
	port     *server.Port
	listener pipeListener
}

// newProxy reads the configuration as a node does, so that the real profiles count.
func (w *world) newProxy() *proxy {
	const format = `{http: {%s}, registries: [{name: %s, type: http, address: "http://127.0.0.1:1", listen: ":80", %s}]}`
	cfg, _, err := config.Source{File: "edgecache.yaml"}.Parse(fmt.Appendf(nil, format, w.front.ofHTTP, sourceName, w.front.ofMirror))
	w.must(err)
	r := &cfg.Registries[0]
	x := &proxy{options: *r.Mirror(), http: cfg.HTTP, registry: r.CacheOptions(), listener: make(pipeListener)}
	x.upstream, err = upstream.NewWithTransport(x.options, w.front.origin)
	w.must(err)
	x.registry.Origin = x.upstream
	x.registry.Source, x.registry.KeepSource, x.registry.Identity = x.upstream, true, x.upstream.Identity()
	return x
}

func (p *process) openProxy() {
	x, quiet := p.proxy, slog.New(slog.DiscardHandler)
	var err error
	x.ports, err = httpd.New(x.http, httpd.AdminOptions{Listen: "127.0.0.1:0"},
		httpd.Deps{Answerer: &registry.Answerer{Engine: p.Cache}, Control: p.Cache, Ready: p.Ready})
	p.must(err)
	setup := server.Setup{Options: &x.options, Upstream: x.upstream, Bodies: p.Bodies(), Cache: p.Cache, Leaf: p.node.isLeaf()}
	x.port = server.NewPort(x.listener, x.ports.Mirror("", x.options.Listen), quiet)
	x.port.Serve(server.New(sourceName, x.ports.Mirror(sourceName, x.options.Listen), setup, quiet))
}

func (x *proxy) close() error {
	x.port.Close()
	return errors.Join(x.ports.Close(), x.upstream.Close())
}

// exchange makes a request from an address, on a new connection.
func (x *proxy) exchange(from, request string, read func(*http.Response) error) error {
	ours, theirs := net.Pipe()
	defer ours.Close()
	x.listener <- addressedConn{theirs, &net.TCPAddr{IP: net.ParseIP(from)}}
	if _, err := io.WriteString(ours, request); err != nil {
		return err
	}
	resp, err := http.ReadResponse(bufio.NewReader(ours), nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return read(resp)
}

// get makes a visitor's request. It also returns the header Cache-Status.
func (x *proxy) get(v visitor, at pageURL) (got response, how string, err error) {
	err = x.exchange(v.address, v.request(at), func(resp *http.Response) (err error) {
		how = resp.Header.Get("Cache-Status")
		got, err = parseResponse(resp)
		return err
	})
	return got, how, err
}

type addressedConn struct {
	net.Conn
	remote net.Addr
}

func (c addressedConn) RemoteAddr() net.Addr { return c.remote }

type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	if c, ok := <-l; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l pipeListener) Close() error {
	close(l)
	return nil
}

func (pipeListener) Addr() net.Addr { return &net.TCPAddr{} }
