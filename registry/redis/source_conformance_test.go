package redis_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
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
	between := relay.Start(t, testkit.Address(t), s.address)
	var fault atomic.Value
	between.Tap(spoil(&fault))
	src := s.open(func(o *redis.Options) {
		o.Address, o.Kind, o.List = registry.Strings{between.Address}, registry.KindService, true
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
		Source: src, Sent: between.Carried,
		Put: func(name string, instances ...registry.Instance) {
			change(func() { s.put(name, instances...) })
		},
		PutEmpty: func(name string) { s.do("SET", name, "[]") },
		Remove:   func(name string) { s.do("DEL", name) },
		Break:    s.kill,
		Garble:   func() { fault.Store("garble") },
		Truncate: func() { fault.Store("truncate") },
		Hang:     func() { s.pause() },
		Repair: func() {
			fault.Store("")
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
			between.Close()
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

// spoil changes the server's answers while the fault is garble or truncate.
func spoil(fault *atomic.Value) relay.Tap {
	return func(client, server io.Writer) (toClient, toServer io.Writer) {
		return relay.WriterFunc(func(p []byte) (int, error) {
			switch fault.Load() {
			case "garble":
				for i := range p {
					p[i] ^= 0x15
				}
			case "truncate":
				_, _ = client.Write(p[:len(p)/2]) // the connection ends anyway
				return 0, io.ErrShortWrite
			}
			return client.Write(p)
		}), server
	}
}
