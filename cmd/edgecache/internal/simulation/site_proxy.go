package simulation

import (
	"bufio"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/mirror/server"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/mirror/upstream"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A proxy is the real mirror of one process, with pipes in place of sockets.
type proxy struct {
	options  mirror.Options
	upstream *upstream.Source
	doors    *httpd.Server
	port     *server.Port
	listener pipeListener
}

// newProxy returns a mirror with the settings of the profile `site`.
func (w *world) newProxy() *proxy {
	o := mirror.Defaults()
	o.Name, o.Address, o.Listen, o.Timeout = sourceName, "http://127.0.0.1:1", ":80", time.Minute
	o.Website, o.FetchAsStranger, o.PreserveHost, o.Forward = true, true, true, []string{"*"}
	source, err := upstream.NewWithTransport(o, w.site)
	w.must(err)
	return &proxy{options: o, upstream: source, listener: make(pipeListener)}
}

func (x *proxy) configured() cache.Registry {
	return cache.Registry{Name: sourceName, Type: "http", Kind: registry.KindResponse, Source: x.upstream, KeepSource: true, Timeout: x.options.Timeout}
}

func (p *process) openProxy() {
	x, quiet := p.proxy, slog.New(slog.DiscardHandler)
	var err error
	x.doors, err = httpd.New(httpd.Defaults(), httpd.AdminOptions{Listen: "127.0.0.1:0"},
		httpd.Deps{Answerer: &registry.Answerer{Engine: p.Cache}, Control: p.Cache, Ready: p.Ready})
	p.must(err)
	setup := server.Setup{Options: &x.options, Upstream: x.upstream, Bodies: p.Bodies(), Cache: p.Cache, Leaf: p.node.isLeaf()}
	x.port = server.NewPort(x.listener, x.doors.Mirror("", x.options.Listen), quiet)
	x.port.Serve(server.New(sourceName, x.doors.Mirror(sourceName, x.options.Listen), setup, quiet))
}

func (x *proxy) close() error {
	x.port.Close()
	return errors.Join(x.doors.Close(), x.upstream.Close())
}

// get makes a visitor's request on a new connection. It also returns the header Cache-Status.
func (x *proxy) get(v visitor, at pageURL) (_ response, how string, _ error) {
	ours, theirs := net.Pipe()
	defer ours.Close()
	x.listener <- addressedConn{theirs, &net.TCPAddr{IP: net.ParseIP(v.address)}}
	if _, err := io.WriteString(ours, v.request(at)); err != nil {
		return response{}, "", err
	}
	resp, err := http.ReadResponse(bufio.NewReader(ours), nil)
	if err != nil {
		return response{}, "", err
	}
	defer resp.Body.Close()
	got, err := parseResponse(resp)
	return got, resp.Header.Get("Cache-Status"), err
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
