//go:build linux

package promises_test

import (
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// shardTags are hash tags whose slots lie in the first, second and last third of all slots.
var shardTags = []string{"{b}", "{c}", "{a}"}

// startShards returns the masters of a Redis Cluster that goes on without one of them.
func startShards(r *twinRun) (shards []*twinRedis) {
	const slots = 16384
	for i := range shardTags {
		s, bus := &twinRedis{run: r}, r.lab.port(r.t)
		s.startServer("--cluster-enabled", "yes", "--cluster-port", bus, "--cluster-require-full-coverage", "no")
		s.tell(s.address, "CLUSTER", "ADDSLOTSRANGE", fmt.Sprint(i*slots/len(shardTags)), fmt.Sprint((i+1)*slots/len(shardTags)-1))
		host, port, _ := net.SplitHostPort(s.address)
		for _, other := range shards {
			s.tell(other.address, "CLUSTER", "MEET", host, port, bus)
		}
		s.front, shards = relay.Start(r.t, r.address(), s.address), append(shards, s)
	}
	awaitShards(shards)
	return shards
}

func awaitShards(shards []*twinRedis) {
	for _, s := range shards {
		s.master.Await("the Redis Cluster is whole", func() error {
			info, err := askRedis(s.address, testkit.Patience, "CLUSTER", "INFO")
			if err == nil && (!strings.Contains(info, "cluster_state:ok") || !strings.Contains(info, "cluster_slots_ok:16384")) {
				err = errors.New(info)
			}
			return err
		})
	}
}

// playRedisClusterTwin runs a twin for each shard of two equal clusters. A direct client
// loses only the keys of a dead shard, however many of its reads go there.
func playRedisClusterTwin(r *twinRun) {
	direct, behind := startShards(r), startShards(r)
	var shards []*redisTwin
	var slots []*slot
	var addresses []string
	for i, tag := range shardTags {
		h := &redisTwin{twinRun: r, direct: direct[i], behind: behind[i]}
		shards, addresses = append(shards, h), append(addresses, h.behind.address)
		for range 2 {
			slots = append(slots, h.newSlot(tag+drawKey(r.random, len(slots))))
		}
	}
	r.startNodes(func(n *node) object {
		if n.isLeaf() {
			return nil
		}
		return object{"registries": []object{{"name": "r", "type": "redis", "address": addresses, "write": true}}}
	})
	for round := range *twinRounds {
		r.step("all shards work")
		together(slots, (*slot).live)
		dead := pick(r.random, shards...)
		r.step("the shard %s is dead", dead.behind.address)
		dead.fault = redisFault{name: "dead"}
		dead.direct.crash()
		dead.behind.crash()
		for step := range 12 {
			together(unreadSlots(shards, fmt.Sprint(round, ":", step)), (*slot).readEverywhere)
			r.rest(pace)
		}
		together(slots, (*slot).endure)

		r.step("the shard recovers")
		dead.direct.restart()
		dead.behind.restart()
		awaitShards(direct)
		awaitShards(behind)
		dead.fault, dead.recovering = redisFault{}, true
		together(slots, (*slot).recover)
		dead.recovering = false
	}
	r.step("the run ends")
}

// unreadSlots returns keys that no node has a copy of. Most are on the shard that has failed.
func unreadSlots(shards []*redisTwin, name string) (slots []*slot) {
	for i, h := range shards {
		count := 1
		if h.fault.name != "" {
			count = 8
		}
		for j := range count {
			s := h.newSlot(fmt.Sprint(shardTags[i], "unread:", name, ":", j))
			s.informed = h.running()
			slots = append(slots, s)
		}
	}
	return slots
}
