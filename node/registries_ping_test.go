package node

import (
	"fmt"
	"testing"

	"github.com/redis/rueidis"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

func (f fleetNode) awaitState(t *testing.T, want string) {
	t.Helper()
	awaitMatch(t, "^"+want, func() string { return f.Registries()[0].State + " " + f.Registries()[0].LastError })
}

func TestALostConnectionShowsAnOutageOfNacosThatNobodyReads(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	nacos := startNacos(t)
	n := openFleetNode(t, "alone", openPort+fmt.Sprintf("registries: [{name: apps, type: nacos, address: %q, watch: false, warm: none, ttl: 1h}]", nacos.Address()))
	n.awaitAnswer(t, "/v1/services/web", "10.0.0.1")
	n.awaitState(t, "up")
	if err := nacos.Break(nacostest.Refuse); err != nil {
		t.Fatal(err)
	}
	n.awaitState(t, "down")
}

func TestALostConnectionShowsAnOutageOfRedisThatNobodyReads(t *testing.T) {
	t.Parallel()
	port := testkit.Ports(t, 1)[0]
	var redis rueidis.Client
	testkit.Start(t, testkit.Installed(t, "redis", "redis-server"), "--bind", "127.0.0.1", "--port", port, "--save", "").Await("Redis answers", func() (err error) {
		redis, err = rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{"127.0.0.1:" + port}, DisableCache: true, DisableRetry: true})
		return err
	})
	t.Cleanup(redis.Close)
	n := openFleetNode(t, "alone", openPort+fmt.Sprintf(`registries: [{name: data, type: redis, address: "127.0.0.1:%s", prefix: "user:"}]`, port))
	testkit.Until(t, "the feed", func() bool { return n.Status().Feeds[0].State == "following" })
	redis.Do(t.Context(), redis.B().Shutdown().Nosave().Build())
	n.awaitState(t, "down")
}

func TestTheFeedShowsWhenARedisThatNobodyReadsIsMissingAndWhenItComes(t *testing.T) {
	t.Parallel()
	server, port := testkit.Installed(t, "redis", "redis-server"), testkit.Ports(t, 1)[0]
	n := openFleetNode(t, "alone", openPort+fmt.Sprintf(`registries: [{name: data, type: redis, address: "127.0.0.1:%s", prefix: "user:", recheck: {min: 1h, max: 1h}}]`, port))
	n.awaitState(t, "down")
	testkit.Start(t, server, "--bind", "127.0.0.1", "--port", port, "--save", "")
	n.awaitState(t, "up")
}
