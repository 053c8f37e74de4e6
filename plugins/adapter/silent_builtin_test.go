package adapter_test

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
)

const (
	httpServer   = "http://127.0.0.1:1"
	firstServer  = "tcp://127.0.0.1:1"
	secondServer = "tcp://127.0.0.1:2"
)

func builtin(name string, config map[string]any) adapter.Options {
	o := adapter.Defaults()
	o.Name, o.Plugin, o.Config, o.Timeout, o.Allow = name, "builtin:"+name, config, 2*time.Second, registry.Strings{httpServer}
	if name == "zookeeper" {
		o.Allow = registry.Strings{firstServer, secondServer}
	}
	return o
}

// piped returns a connection to a server that runs in the test's bubble.
func piped(server func(net.Conn)) net.Conn {
	ours, theirs := net.Pipe()
	go func() {
		defer ours.Close()
		server(ours)
	}()
	return theirs
}

// hangsAfter returns a server that says only this to a request.
func hangsAfter(text string) func(net.Conn) {
	return func(conn net.Conn) {
		if _, _ = conn.Read(make([]byte, 4096)); text != "" {
			_, _ = io.WriteString(conn, text)
		}
		_, _ = io.Copy(io.Discard, conn)
	}
}

func TestBuiltInAdaptersGiveUpAServerThatHangs(t *testing.T) {
	const head = "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 900\r\n\r\n"
	for _, row := range []struct {
		name   string
		config map[string]any
		begun  string // it would pass for an empty answer
	}{
		{"cloudmap", map[string]any{"url": httpServer, "namespace": "shop"}, head + `{"Instances":[],"Services":[],"Namespaces":[]}`},
		{"docker", map[string]any{"url": httpServer}, head + "[]"},
		{"json-over-http", map[string]any{"url": httpServer, "list": "{url}/all", "poll_ms": 1000}, head + "[]"},
		{"npm", map[string]any{"url": httpServer}, head + `{"name":"web","dist-tags":{},"versions":{}}`},
		{"skydns-etcd", map[string]any{"url": httpServer}, head + `{"header":{"cluster_id":"1","revision":"1"}}`},
		{"zookeeper", map[string]any{"servers": firstServer}, "\x00\x00\x00\x25\x00\x00"},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := openEcho(t, builtin(row.name, row.config), plugins.HostOptions{})
			for _, says := range []string{"", row.begun} {
				adapter.ConnectTo(a, func(string) net.Conn { return piped(hangsAfter(says)) })
				timesOut := func(call string, within time.Duration, do func(context.Context) error) {
					ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
					defer cancel()
					began := time.Now()
					err := do(ctx)
					up, ok := errors.AsType[*registry.UpstreamError](err)
					if isOutage := ok && up.Timeout && !up.NameOnly; !isOutage || time.Since(began) > within {
						t.Errorf("%s, %s after %q: %v after %s; want a timeout of the registry", row.name, call, says, err, time.Since(began))
					}
				}
				timesOut("lookup", 2*time.Second, func(ctx context.Context) error {
					_, err := a.Lookup(ctx, "web", nil)
					return err
				})
				if !a.Can().List {
					continue
				}
				timesOut("list", time.Minute, func(ctx context.Context) error {
					_, err := a.List(ctx)
					return err
				})
				timesOut("watch", 90*time.Second, func(ctx context.Context) error {
					return a.Watch(ctx, registry.Revision{}, nil, func(e registry.Event) { t.Errorf("%s after %q: %s", row.name, says, told(e)) })
				})
			}
		})
	}
}

// emptyZooKeeper answers that there is no such node, unless it is frozen.
func emptyZooKeeper(conn net.Conn, frozen *atomic.Bool) {
	const opSync, noNode = 9, -101
	replies := make(chan []int32, 16) // a pipe has no buffer
	defer close(replies)
	go func() {
		for reply := range replies {
			_ = binary.Write(conn, binary.BigEndian, append([]int32{int32(4 * len(reply))}, reply...))
		}
	}()
	for begun := false; ; begun = true {
		var size int32
		if binary.Read(conn, binary.BigEndian, &size) != nil {
			return
		}
		request := make([]byte, size)
		_, _ = io.ReadFull(conn, request)
		switch id := int32(binary.BigEndian.Uint32(request)); {
		case frozen.Load():
		case !begun:
			replies <- []int32{0, 30_000, 0, 1, 0}
		case request[7] == opSync:
			replies <- []int32{id, 0, 0, 0}
		default:
			replies <- []int32{id, 0, 0, noNode}
		}
	}
}

func TestAllInstancesOfZooKeepersAdapterAvoidAServerThatFroze(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := openEcho(t, builtin("zookeeper", map[string]any{"servers": firstServer + "," + secondServer}), plugins.HostOptions{})
		frozen := map[string]*atomic.Bool{firstServer: {}, secondServer: {}}
		adapter.ConnectTo(a, func(url string) net.Conn {
			return piped(func(conn net.Conn) { emptyZooKeeper(conn, frozen[url]) })
		})
		began := time.Now()
		err := a.Watch(t.Context(), registry.Revision{}, nil, func(registry.Event) { frozen[firstServer].Store(true) })
		if time.Since(began) > 21*time.Second {
			t.Errorf("the watch ended after %s: %v", time.Since(began), err)
		}
		looksUp := func(within time.Duration) {
			t.Helper()
			began := time.Now()
			if _, err := a.Lookup(t.Context(), "web", nil); !errors.Is(err, registry.ErrNotFound) || time.Since(began) > within {
				t.Errorf("%v after %s, want an answer within %s", err, time.Since(began), within)
			}
		}
		looksUp(0)
		frozen[firstServer].Store(false)
		frozen[secondServer].Store(true)
		looksUp(time.Second)
		looksUp(0)
	})
}
