package zookeeper_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/go-zookeeper/zk"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
	"github.com/edgecache/edgecache/internal/testkit/zookeeper"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestARealServer(t *testing.T) {
	l := newLab(t)
	t.Run("conformance", l.conforms)
	t.Run("names with slashes, below a base that comes and goes", l.nested)
	t.Run("Dubbo", l.dubbo)
	t.Run("a closed node is not an absent one", l.closed)
	t.Run("TLS, after a server that is down", l.tls)
}

func (l *lab) conforms(t *testing.T) {
	opened := 0
	registrytest.Run(t, registrytest.Harness{Alive: 2 * every, Open: func(t testing.TB) registrytest.Upstream {
		opened++
		base, p := fmt.Sprint("/suite-", opened), relay.Start(t, testkit.Address(t), l.plain)
		reconnect := func(state relay.State, tap relay.Tap) {
			p.Set(relay.Dead)
			p.Tap(tap)
			p.Set(state)
		}
		must(t, l.client.Put(base, ""))
		a := l.open(t, []string{p.Address}, object{"path": base})
		put := func(name string, instances ...registry.Instance) { l.replace(t, base+"/"+name, instances) }
		remove := func(name string) {
			l.replace(t, base+"/"+name, nil, &zk.DeleteRequest{Path: base + "/" + name, Version: -1})
		}
		return registrytest.Upstream{
			Source: a, Put: put, PutEmpty: func(name string) { put(name) }, Remove: remove, Sent: p.Carried,
			Break:    func() { p.Set(relay.Dead) },
			Garble:   func() { reconnect(relay.Open, garble) },
			Truncate: func() { reconnect(relay.Open, truncate) },
			Hang:     func() { reconnect(relay.Hung, nil) },
			Repair:   func() { reconnect(relay.Open, nil) },
			Reset: func(names ...string) {
				p.Set(relay.Dead)
				for _, name := range names {
					remove(name)
				}
				p.Set(relay.Open)
			},
			Close: func() {
				must(t, a.Close())
				p.Close()
			},
		}
	}})
}

func describe(r *registry.Record) string {
	var all []string
	for i := range r.Instances {
		all = append(all, r.Instances[i].Main().Address)
	}
	return fmt.Sprint(all) + strings.Repeat("!", len(r.DataErrors))
}

// follow runs a watch until the test ends. The result waits until the watch shows these
// names, as in "db=unreadable web=[10.0.0.1]!" with a ! for each data error. It then expects
// the same of a list and of lookups.
func follow(t *testing.T, a *adapter.Adapter) (shows func(want string)) {
	var mu sync.Mutex
	told, ended, synced := map[string]string{}, make(chan error, 1), false
	go func() {
		ended <- a.Watch(t.Context(), registry.Revision{}, nil, func(e registry.Event) {
			mu.Lock()
			defer mu.Unlock()
			switch e.Kind {
			case registry.EventUpsert:
				told[e.Name] = describe(e.Record)
			case registry.EventUnreadable:
				told[e.Name] = "unreadable"
			case registry.EventDelete:
				delete(told, e.Name)
			case registry.EventSynced:
				synced = true
			}
		})
	}()
	t.Cleanup(func() {
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("the watch ended with %v", err)
		}
	})
	return func(want string) {
		t.Helper()
		testkit.Eventually(t, "the watch shows "+want, func() error {
			mu.Lock()
			defer mu.Unlock()
			if got := line(told); got != want || !synced {
				return fmt.Errorf("it shows %s", got)
			}
			return nil
		})
		if got := line(lookUpAll(t, a)); got != want {
			t.Errorf("lookups of the list give %s, want %s", got, want)
		}
	}
}

func lookUpAll(t *testing.T, a *adapter.Adapter) map[string]string {
	t.Helper()
	names, err := a.List(t.Context())
	must(t, err)
	all := map[string]string{}
	for _, name := range names {
		r, err := a.Lookup(t.Context(), name, nil)
		if up, ok := errors.AsType[*registry.UpstreamError](err); ok && up.NameOnly {
			all[name] = "unreadable"
			continue
		}
		must(t, err)
		all[name] = describe(r)
	}
	return all
}

func line(all map[string]string) string {
	var words []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		words = append(words, name+"="+all[name])
	}
	return strings.Join(words, " ")
}

func (l *lab) nested(t *testing.T) {
	a := l.open(t, []string{l.plain}, object{"path": "/nested"}, func(o *adapter.Options) {
		o.Config["servers"], o.Poll = l.plain+"/chroot", testkit.Patience // no audit helps
	})
	shows := follow(t, a)
	shows("")
	const base = "/chroot/nested"
	must(t, l.client.Put(base+"/shop/web/1", curator("10.0.0.1", 80)))
	shows("shop/web=[10.0.0.1]")
	for _, name := range []string{"shop", "shop/web/1", "none", "\U0001F600"} {
		if _, err := a.Lookup(t.Context(), name, nil); !errors.Is(err, registry.ErrNotFound) {
			t.Errorf("%s: %v, want not found", name, err)
		}
	}
	must(t, l.client.Put(base+"/shop/web/1", curator("10.0.0.2", 80)))
	must(t, l.client.Put(base+"/shop/1", "{"))
	shows("shop=unreadable shop/web=[10.0.0.2]")
	for _, node := range []string{"/shop/1", "/shop/web/1", "/shop/web", "/shop", ""} {
		must(t, l.client.Delete(base+node, -1))
	}
	shows("")
	must(t, l.client.Put(base+"/db/1", curator("10.0.0.3", 80)))
	shows("db=[10.0.0.3]")
}

func (l *lab) dubbo(t *testing.T) {
	provider := func(address string) string {
		return "/dubbo/a.Greeter/providers/" + url.QueryEscape("tri://"+address+"/a.Greeter?token=sesame")
	}
	must(t, l.client.Put("/dubbo/mapping/a.Greeter", "shop"))
	must(t, l.client.Put("/dubbo/a.Greeter/consumers/x", "127.0.0.1"))
	shows := follow(t, l.open(t, []string{l.plain}, object{"layout": "dubbo"}))
	shows("")
	must(t, l.client.Put(provider("10.0.0.1:50051"), "127.0.0.1"))
	must(t, l.client.Put(provider("10.0.0.2:none"), "127.0.0.1"))
	shows("a.Greeter=[10.0.0.1]!")
	must(t, l.client.Delete(provider("10.0.0.2:none"), -1))
	must(t, l.client.Delete(provider("10.0.0.1:50051"), -1))
	shows("a.Greeter=[]")
	must(t, l.client.Delete("/dubbo/a.Greeter/providers", -1))
	shows("")
	if log := l.log.String(); !strings.Contains(log, "port: a number") || strings.Contains(log, "sesame") {
		t.Errorf("the log must have the flaw, and not the token:\n%s", log)
	}
}

func (l *lab) closed(t *testing.T) {
	nobody := zk.WorldACL(zk.PermAll &^ zk.PermRead)
	grant := func(node string, acl []zk.ACL) {
		_, err := l.client.SetACL(node, acl, -1)
		must(t, err)
	}
	must(t, l.client.Put("/closed/web/1", curator("10.0.0.1", 80)))
	must(t, l.client.Put("/closed/db", ""))
	grant("/closed", slices.Concat(nobody, zk.DigestACL(zk.PermRead, "reader", "open-sesame")))
	grant("/closed/web", slices.Concat(nobody, zk.DigestACL(zk.PermRead, "reader", "open-sesame")))
	file := filepath.Join(t.TempDir(), "password")
	testkit.WriteFile(t, file, "a-wrong-one")
	a := l.open(t, []string{l.plain}, object{"path": "/closed", "user": "reader"}, func(o *adapter.Options) {
		o.Secrets = map[string]adapter.Secret{"password": {File: file, Reveal: true}}
	})
	_, err := a.Lookup(t.Context(), "web", nil)
	if up, ok := errors.AsType[*registry.UpstreamError](err); !ok || up.Status != http.StatusUnauthorized || !strings.Contains(err.Error(), "NoAuth") {
		t.Errorf("with a wrong password: %v, want NoAuth for the whole registry", err)
	}
	testkit.WriteFile(t, file, "open-sesame")
	shows := follow(t, a)
	shows("db=[] web=[10.0.0.1]")
	_, err = l.client.Create("/closed/db/1", []byte(curator("10.0.0.2", 80)), 0, nobody)
	must(t, err)
	shows("db=unreadable web=[10.0.0.1]")
	grant("/closed/db/1", zookeeper.Everybody)
	grant("/closed/web", nobody)
	shows("db=[10.0.0.2] web=unreadable")
	grant("/closed/web", zookeeper.Everybody)
	shows("db=[10.0.0.2] web=[10.0.0.1]")
}

func (l *lab) tls(t *testing.T) {
	must(t, l.client.Put("/tls/web/1", curator("10.0.0.1", 80)))
	own := l.authority.Issue(t, "edgecache")
	follow(t, l.open(t, []string{"tls://127.0.0.1:" + testkit.Ports(t, 1)[0], "tls://" + l.secure}, object{"path": "/tls"}, func(o *adapter.Options) {
		o.TLS = adapter.TLS{CA: l.authority.CertFile, Cert: own.CertFile, Key: own.KeyFile}
	}))("web=[10.0.0.1]")
}
