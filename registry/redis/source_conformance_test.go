package redis_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"sync"
	"syscall"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/redis"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// The suite runs against a real server, which is killed for each outage.
func TestConformance(t *testing.T) {
	registrytest.Run(t, registrytest.Harness{Open: openUpstream})
}

func openUpstream(t testing.TB) registrytest.Upstream {
	s := start(t)
	between := newProxy(t, s.address)
	src := s.open(func(o *redis.Options) {
		o.Address, o.Kind, o.List = registry.Strings{between.address()}, registry.KindService, true
	})
	var later []func() // what was changed during an outage
	change := func(f func()) {
		if s.client == nil {
			later = append(later, f)
			return
		}
		f()
	}
	return registrytest.Upstream{
		Source: src,
		Put: func(name string, instances ...registry.Instance) {
			change(func() { s.put(name, instances...) })
		},
		PutEmpty: func(name string) { s.do("SET", name, "[]") },
		Remove:   func(name string) { s.do("DEL", name) },
		Break:    s.kill,
		Garble:   func() { between.set("garble") },
		Truncate: func() { between.set("truncate") },
		Hang:     func() { s.pause() },
		Repair: func() {
			between.set("")
			if s.client == nil {
				s.start()
			}
			s.Signal(syscall.SIGCONT)
			for _, f := range later {
				f()
			}
			later = nil
		},
		Close: func() {
			_ = src.Close()
			between.close()
			s.kill()
		},
	}
}

// put replaces the instances of a service, which are the fields of a hash.
func (s *server) put(name string, instances ...registry.Instance) {
	s.t.Helper()
	script := "redis.call('DEL', KEYS[1]); for i = 1, #ARGV, 2 do redis.call('HSET', KEYS[1], ARGV[i], ARGV[i+1]) end"
	words := []string{script, "1", name}
	for i, in := range instances {
		e := in.Main()
		at := net.JoinHostPort(e.Address, fmt.Sprint(e.Port))
		if i%2 == 1 { // both forms are the same
			text, err := json.Marshal(map[string]any{"address": e.Address, "port": e.Port, "health": "passing"})
			if err != nil {
				s.t.Fatal(err)
			}
			at = string(text)
		}
		words = append(words, in.ID, at)
	}
	s.do("EVAL", words...)
}

// A proxy stands between a source and a server, and can spoil the answers.
type proxy struct {
	t        testing.TB
	listener net.Listener
	to       string
	running  sync.WaitGroup

	mu    sync.Mutex // protects the fields below
	fault string     // garble, truncate, swallow, or "" for none
	conns map[net.Conn]bool
}

func newProxy(t testing.TB, to string) *proxy {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &proxy{t: t, listener: l, to: to, conns: map[net.Conn]bool{}}
	p.running.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			p.running.Go(func() { p.serve(conn) })
		}
	})
	t.Cleanup(p.close)
	return p
}

func (p *proxy) address() string { return p.listener.Addr().String() }

func (p *proxy) set(fault string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fault = fault
}

func (p *proxy) has() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.fault
}

func (p *proxy) serve(client net.Conn) {
	defer p.track(client)()
	if p.has() == "swallow" {
		_, _ = io.Copy(io.Discard, client)
		return
	}
	server, err := net.Dial("tcp", p.to)
	if err != nil {
		return
	}
	defer p.track(server)()
	p.running.Go(func() {
		defer func() { _ = client.Close() }()
		p.pass(client, server)
	})
	buffer := make([]byte, 64<<10)
	for {
		n, err := client.Read(buffer)
		if err != nil {
			return
		}
		if _, err := server.Write(buffer[:n]); err != nil {
			return
		}
	}
}

// pass passes the server's answers on, with the fault.
func (p *proxy) pass(client, server net.Conn) {
	buffer := make([]byte, 64<<10)
	for {
		n, err := server.Read(buffer)
		if err != nil {
			return
		}
		switch text := buffer[:n]; p.has() {
		case "garble":
			for i := range text {
				text[i] ^= 0x15
			}
			_, _ = client.Write(text)
		case "truncate":
			_, _ = client.Write(text[:n/2])
			return
		default:
			if _, err := client.Write(text); err != nil {
				return
			}
		}
	}
}

// track has close end a connection, and returns the function that ends it
// earlier.
func (p *proxy) track(c net.Conn) func() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conns[c] = true
	return func() {
		_ = c.Close()
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.conns, c)
	}
}

func (p *proxy) close() {
	_ = p.listener.Close()
	p.mu.Lock()
	for c := range p.conns {
		_ = c.Close()
	}
	p.mu.Unlock()
	p.running.Wait()
}
