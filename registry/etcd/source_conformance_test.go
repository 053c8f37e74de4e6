package etcd_test

import (
	"context"
	"fmt"
	"maps"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/etcd"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// TestConformance runs the suite against a real etcd. An outage kills it with
// SIGKILL, a reset also deletes its data, and a hanging one gets SIGSTOP.
func TestConformance(t *testing.T) {
	s := startServer(t)
	opened := 0
	registrytest.Run(t, registrytest.Harness{Alive: 100 * time.Millisecond, Open: func(t testing.TB) registrytest.Upstream {
		opened++
		u := &upstream{t: t, server: s, writer: s.writer(), prefix: fmt.Sprintf("/suite/%d/", opened), services: map[string][]registry.Instance{}}
		source, err := etcd.New(etcd.Options{
			Name: "etcd", Address: registry.Strings{s.client}, Layout: "go-micro", Prefix: u.prefix, Alive: 100 * time.Millisecond, Documents: true,
		})
		if err != nil {
			t.Fatal(err)
		}
		return registrytest.Upstream{
			Source: source, Put: u.put, Remove: func(name string) { u.put(name) },
			Break:  func() { u.down = true; s.Kill() },
			Hang:   func() { u.hangs = true; s.pause() },
			Repair: u.repair, Reset: u.reset,
			Close: func() {
				_ = source.Close() // it returns no error
				u.repair()
				_ = u.writer.Close() // it says only that its context has ended
			},
		}
	}})
}

// An upstream is the part of an etcd that one subtest uses.
type upstream struct {
	t           testing.TB
	server      *server
	writer      *clientv3.Client
	prefix      string
	services    map[string][]registry.Instance
	down, hangs bool
}

// put replaces the instances of a service at one revision. During an outage it
// only notes them.
func (u *upstream) put(name string, instances ...registry.Instance) {
	u.t.Helper()
	u.services[name] = instances
	if u.down {
		return
	}
	do(u.t, func(ctx context.Context) (*clientv3.TxnResponse, error) {
		before, err := u.writer.Get(ctx, u.prefix+name+"/", clientv3.WithPrefix(), clientv3.WithKeysOnly())
		if err != nil {
			return nil, err
		}
		old := map[string]bool{}
		for _, kv := range before.Kvs {
			old[string(kv.Key)] = true
		}
		var ops []clientv3.Op
		for _, in := range instances {
			key, value := micro(u.prefix, name, in.ID, addressOf(in))
			ops = append(ops, clientv3.OpPut(key, value))
			delete(old, key)
		}
		for key := range old {
			ops = append(ops, clientv3.OpDelete(key))
		}
		return u.writer.Txn(ctx).Then(ops...).Commit()
	})
}

func (u *upstream) repair() {
	u.t.Helper()
	if u.hangs {
		u.hangs = false
		u.server.resume()
	}
	if u.down {
		u.down = false
		u.server.restart()
		u.putAll()
	}
}

func (u *upstream) putAll() {
	u.t.Helper()
	for name, instances := range maps.Clone(u.services) {
		u.put(name, instances...)
	}
}

func (u *upstream) reset(remove ...string) {
	u.t.Helper()
	for _, name := range remove {
		delete(u.services, name)
	}
	u.server.wipe()
	u.putAll()
}
