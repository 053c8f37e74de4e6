package redis_test

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/redis"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// installed returns the binary of a server for the tests that take long.
func installed(t *testing.T, program string) string {
	if program != "redis" {
		testkit.FurtherVersion(t, program)
	}
	return filepath.Join(registrytest.Installed(t, program), program+"-server")
}

// startCluster starts masters that share all keys, and a replica of the first.
func startCluster(t *testing.T, path string) (masters []*server, replica *server) {
	t.Helper()
	args := []string{"--cluster-enabled", "yes", "--cluster-node-timeout", "1000", "--cluster-require-full-coverage", "no", "--repl-diskless-sync-delay", "0"}
	for range 4 {
		s := prepare(t, path, args...)
		s.Args = append(s.Args, "--cluster-port", testkit.Ports(t, 1)[0])
		s.start()
		masters = append(masters, s)
	}
	for i, s := range masters[:3] {
		s.do(fmt.Sprintf("CLUSTER ADDSLOTSRANGE %d %d", i*16384/3, (i+1)*16384/3-1))
		s.do(fmt.Sprintf("CLUSTER SET-CONFIG-EPOCH %d", i+1))
	}
	for _, s := range masters[1:] {
		host, port, _ := net.SplitHostPort(masters[0].address)
		s.do("CLUSTER MEET", host, port, masters[0].Args[len(masters[0].Args)-1])
	}
	masters, replica = masters[:3], masters[3]
	id := masters[0].do("CLUSTER MYID")
	testkit.Until(t, "the replica knows its master", func() bool { return replica.says("CLUSTER NODES", id) })
	replica.do("CLUSTER REPLICATE " + id)
	for _, s := range append(masters, replica) {
		testkit.Until(t, "the cluster is complete", func() bool {
			nodes := s.do("CLUSTER NODES")
			return strings.Contains(s.do("CLUSTER INFO"), "cluster_state:ok") && strings.Count(nodes, "connected") == 4 && strings.Contains(nodes, "slave "+id)
		})
	}
	testkit.Until(t, "the replica follows", func() bool { return replica.says("INFO replication", "master_link_status:up") })
	return masters, replica
}

// keysOf returns a key for each master, with the function that sets it.
func keysOf(masters []*server) []string {
	keys := make([]string, len(masters))
	for i := 0; i < 1000; i++ {
		key := fmt.Sprintf("key:%d", i)
		var slot int
		_, _ = fmt.Sscan(masters[0].do("CLUSTER KEYSLOT "+key), &slot)
		keys[min(slot*3/16384, 2)] = key
	}
	return keys
}

func TestACluster(t *testing.T) {
	for _, program := range []string{"redis", "valkey"} {
		t.Run(program, func(t *testing.T) {
			path := installed(t, program)
			masters, replica := startCluster(t, path)
			for _, s := range append(masters, replica) {
				s.do("ACL SETUSER edgecache " + documentedRule(t) + " ~* +cluster|slots +cluster|shards" + writeRights)
			}
			src := masters[1].open(func(o *redis.Options) { asUser(o); o.Prefix, o.Write = nil, true })
			n := newNode(t, src)
			keepsOrder(t, masters[1].open(nil))
			keys := keysOf(masters)
			for i, key := range keys {
				writesWork(t, src, masters[i], key, "0")
			}
			for _, value := range []string{"1", "2"} {
				for i, key := range keys {
					masters[i].do("SET", key, value)
					n.until(key, value)
				}
			}
			masters[0].kill() // its replica takes over
			testkit.Until(t, "the replica is the master", func() bool { return replica.says("INFO replication", "role:master") })
			for i, key := range keys {
				if text, _ := n.get(key); text != "2" {
					t.Errorf("%s of master %d is %q during the failover", key, i, text)
				}
			}
			replica.do("SET", keys[0], "3")
			n.until(keys[0], "3")
			n.follows()
			writesWork(t, src, replica, keys[0], "4")
			replica.do("DEL", keys[0])
			n.until(keys[0], "")
			masters[1].kill() // nobody takes over, and the others go on
			testkit.Until(t, "the loss is noticed", func() bool { return n.follower.Status().State == "down" })
			n.follows()
			n.get(keys[2])
			masters[2].do("SET", keys[2], "3")
			n.until(keys[2], "3")
			if text, a := n.get(keys[1]); text != "2" || !a.Stale {
				t.Errorf("the key of the lost master is %q, stale %v", text, a.Stale)
			}
			failsAlone := func() bool {
				_, err := src.Lookup(t.Context(), keys[1], nil)
				up, ok := errors.AsType[*registry.UpstreamError](err)
				return ok && up.NameOnly
			}
			testkit.Until(t, "a dead shard costs only its own keys", failsAlone)
			masters[2].kill()
			replica.kill()
			testkit.Until(t, "a dead cluster counts for all keys", func() bool { return !failsAlone() })
		})
	}
}

// startSentinels starts three, which call the master users.
func startSentinels(t *testing.T, path string, master *server) (sentinels []*server) {
	t.Helper()
	host, port, _ := net.SplitHostPort(master.address)
	for range 3 {
		config := write(t, filepath.Join(t.TempDir(), "sentinel.conf"), fmt.Sprintf("sentinel monitor users %s %s 2\nsentinel down-after-milliseconds users 500\nsentinel failover-timeout users 3000\n", host, port))
		s := prepare(t, path)
		s.Args = append([]string{config, "--sentinel"}, s.Args[:6]...)
		s.start()
		sentinels = append(sentinels, s)
	}
	for _, s := range sentinels {
		testkit.Until(t, "the sentinels know each other", func() bool { return s.says("INFO sentinel", "sentinels=3") })
	}
	return sentinels
}

func TestSentinels(t *testing.T) {
	path := installed(t, "redis")
	master := prepare(t, path, "--repl-diskless-sync-delay", "0")
	master.start()
	host, port, _ := net.SplitHostPort(master.address)
	replica := prepare(t, path, "--replicaof", host+" "+port)
	replica.start()
	testkit.Until(t, "the replica follows", func() bool { return replica.says("INFO replication", "master_link_status:up") })
	var addresses registry.Strings
	for _, s := range startSentinels(t, path, master) {
		testkit.Until(t, "the sentinel knows the replica", func() bool { return s.says("INFO sentinel", "slaves=1") })
		addresses = append(addresses, s.address)
	}
	for _, at := range []registry.Strings{addresses, addresses[:1]} {
		if _, err := lookup(t, master.open(func(o *redis.Options) { o.Address = at }), "a", nil); err == nil || !strings.Contains(err.Error(), "set sentinel.master") {
			t.Errorf("%q without the name of the master: %v", at, err)
		}
	}
	for _, s := range []*server{master, replica} {
		s.do("ACL SETUSER edgecache " + documentedRule(t) + " ~* +role" + writeRights)
	}
	src := master.open(func(o *redis.Options) {
		asUser(o)
		o.Prefix, o.Address, o.Sentinel.Master, o.Write = nil, addresses, "users", true
	})
	n := newNode(t, src)
	writesWork(t, src, master, "a", "1")
	n.until("a", "1")
	testkit.Until(t, "the replica has the key", func() bool { return replica.do("GET a") == "1" })
	master.kill()
	testkit.Until(t, "the replica is the master", func() bool { return replica.says("INFO replication", "role:master") })
	if text, _ := n.get("a"); text != "1" {
		t.Errorf("got %q during the failover", text)
	}
	replica.do("SET a 2")
	n.until("a", "2")
	n.follows()
	writesWork(t, src, replica, "a", "3")
	replica.do("DEL a")
	n.until("a", "")
}
