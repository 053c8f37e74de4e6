package node

import (
	"fmt"
	"testing"

	"github.com/redis/rueidis"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAChangedKeyOfRedisPurgesItsURL(t *testing.T) {
	t.Parallel()
	origin, port := newStoreOrigin(t), testkit.Ports(t, 1)[0]
	var redis rueidis.Client
	testkit.Start(t, testkit.Installed(t, "redis", "redis-server"), "--bind", "127.0.0.1", "--port", port, "--save", "").Await("Redis answers", func() (err error) {
		redis, err = rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{"127.0.0.1:" + port}, DisableCache: true})
		return err
	})
	t.Cleanup(redis.Close)
	n := openFleetNode(t, "edge", fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s}
registries:
  - {name: api, type: http, address: %q, listen: "127.0.0.1:0", rules: [{path: "/*", ttl: 1h}]}
  - {name: data, type: redis, address: "127.0.0.1:%s", purges: [{registry: api, match: "user:{key}", changes: "/users/{key}"}]}
`, origin.URL, port))
	testkit.Until(t, "the feed", func() bool { return n.Status().Feeds[1].State == "following" })
	n.mustAnswer(t, "200 one", "GET /users/1")
	origin.set("two")
	if err := redis.Do(t.Context(), redis.B().Set().Key("user:1").Value("two").Build()).Error(); err != nil {
		t.Fatal(err)
	}
	n.willAnswer(t, "200 two", "GET /users/1")
}
