package e2e_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAnyKeyOfRedisWorksOnAMemberAndALeaf(t *testing.T) {
	t.Parallel()
	redis, address := startRedis(t, "127.0.0.1")
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "..") {
			t.Errorf("another registry is asked for %s", r.URL)
		}
		http.NotFound(w, r)
	}))
	defer other.Close()
	ports := testkit.Ports(t, 2)
	member := start(t, fmt.Sprintf(`node: {name: core}
http: {listen: "127.0.0.1:0", drain: 0s, timeout: 30s, tokens: [%s]}
admin: {listen: "127.0.0.1:0", without_tokens: open}
gossip: {peer_listen: "127.0.0.1:%s", listen: "127.0.0.1:%s"}
leaves: {tokens: [site]}
cache: {ttl: 1h, negative_ttl: 1h}
registries:
  - {name: users, type: redis, address: %q, write: true, list: true, timeout: 30s}
  - {name: other, type: httpjson, kind: value, address: %q, path: "/values/{name}"}
`, strings.Replace(tokenEntry("site", ""), "[read]", "[read, write]", 1), ports[0], ports[1], address, other.URL))
	config := configure(t, fmt.Sprintf(`node: {name: site}
http: {listen: "127.0.0.1:0", drain: 0s, timeout: 30s}
admin: {listen: "127.0.0.1:0", without_tokens: open}
parent: {address: ["127.0.0.1:%s"], token_file: token}
`, ports[0]))
	testkit.WriteFile(t, filepath.Join(filepath.Dir(config), "token"), "site-token\n")
	leaf := startAt(t, program, config)
	writer, err := client.New(client.Options{Address: member.data, Token: "site-token"})
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	reader := clientsOf(t, []*node{leaf})[0]
	var near *client.Near[string]
	testkit.Eventually(t, "the leaf has the registry", func() (err error) {
		near, err = client.OpenNear[string](leaf.data, client.NearOptions{Registry: "users"})
		return err
	})
	defer near.Close()

	keys := []string{"page:https://example.com/a?b=c#d", "/api/users/1/", ".", "..", "a/../b", "a b+%2F%", "\x00\xff\r\n", "␛ff", "\xff", strings.Repeat("x", 3000)}
	allHave := func(prefix string) {
		t.Helper()
		for i, key := range keys {
			testkit.Eventually(t, fmt.Sprintf("%.40q is read", key), func() error {
				a, errA := writer.Value(t.Context(), key, client.Query{})
				b, errB := reader.Value(t.Context(), key, client.Query{})
				c, _, errC := near.Get(t.Context(), key)
				want := fmt.Sprint(prefix, i)
				gone := errors.Is(errA, client.ErrNotFound) && errors.Is(errB, client.ErrNotFound) && errors.Is(errC, client.ErrNotFound)
				if prefix == "" && gone || string(a.Data) == want && string(b.Data) == want && c == want {
					return nil
				}
				return fmt.Errorf("member %q, leaf %q, near cache %q: %w", a.Data, b.Data, c, errors.Join(errA, errB, errC))
			})
		}
	}
	for i, key := range keys {
		if _, err := writer.Set(t.Context(), key, fmt.Append(nil, "node", i), client.WriteOptions{}); err != nil {
			t.Fatalf("%.40q: %v", key, err)
		}
		if got, err := redis.Do(t.Context(), redis.B().Get().Key(key).Build()).ToString(); got != fmt.Sprint("node", i) {
			t.Fatalf("%.40q is %q in Redis, %v", key, got, err)
		}
	}
	allHave("node")
	leaf.awaits("the list has the keys", "/v1/registries/users/services", func(a *answer) bool {
		return strings.Contains(string(a.body), `"a/../b"`) && strings.Contains(string(a.body), `"␛ff"`)
	})
	for i, key := range keys {
		redis.Do(t.Context(), redis.B().Set().Key(key).Value(fmt.Sprint("direct", i)).Build())
	}
	allHave("direct")

	ctx, stop := context.WithCancel(t.Context())
	var changing sync.WaitGroup
	changing.Go(func() {
		for ctx.Err() == nil {
			redis.Do(ctx, redis.B().Incr().Key("counter").Build())
		}
	})
	testkit.Eventually(t, "the counter runs", func() error { _, err := reader.Value(ctx, "counter", client.Query{}); return err })
	for range 20 {
		if _, _, err := near.Get(ctx, "counter"); err != nil {
			t.Errorf("a key that changes all the time: %v", err)
		}
	}
	stop()
	changing.Wait()

	for _, key := range keys {
		if _, err := writer.Delete(t.Context(), key, client.WriteOptions{}); err != nil {
			t.Fatalf("%.40q: %v", key, err)
		}
	}
	allHave("")
}
