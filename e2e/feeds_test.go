package e2e_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed/kafka/kafkatest"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// The tests share one broker, because its start is costly.
func TestATopicOfARealKafkaChangesACluster(t *testing.T) {
	jars := registrytest.Installed(t, "kafka")
	b, err := kafkatest.Real(jars, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Kill() })
	t.Run("from Redis and Kafka", func(t *testing.T) { moveFromRedisAndKafka(t, jars, b.Address) })
	t.Run("invalidations", func(t *testing.T) { invalidateByATopic(t, b) })
}

// Messages change names, while nodes and the broker are killed. The nodes would keep
// each answer for ten minutes otherwise.
func invalidateByATopic(t *testing.T, b *kafkatest.Broker) {
	writer, err := kgo.NewClient(kgo.SeedBrokers(b.Address), kgo.DefaultProduceTopic("users"))
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	if err := kafkatest.CreateTopic(t.Context(), writer, "users", 4); err != nil {
		t.Fatal(err)
	}
	l := newLedger(t)
	nodes := startNodes(t, 3, l.withoutPorts()+
		fmt.Sprintf("feeds:\n  - {name: events, type: kafka, address: %q, topic: users, key: /id, changes: \"l{key}\"}\n", b.Address))
	leader := follower(t, nodes)
	change := func(id int, nodes ...*node) {
		t.Helper()
		name := fmt.Sprint("l", id)
		for _, n := range nodes {
			n.warm([]string{name})
		}
		before := l.last()
		if err := writer.ProduceSync(t.Context(), kgo.StringRecord(fmt.Sprintf(`{"id":%d}`, id))).FirstErr(); err != nil {
			t.Fatal(err)
		}
		for _, n := range nodes {
			n.awaits(name+" is newer than the message", "/v1/services/"+name, func(a *answer) bool {
				number, err := a.number()
				return err == nil && number > before && !a.Stale
			})
		}
	}
	remembered := func() {
		t.Helper()
		testkit.Eventually(t, "all messages are read and remembered", func() error {
			lags, err := kadm.NewClient(writer).Lag(t.Context(), "edgecache-events")
			if lag := lags["edgecache-events"]; err == nil && (lag.Error() != nil || len(lag.Lag["users"]) != 4 || lag.Lag.Total() != 0) {
				err = fmt.Errorf("%+v", lag)
			}
			return err
		})
	}
	remembered()
	change(1, nodes...)
	leader.Kill()
	others := slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return n == leader })
	change(2, others...)
	remembered()

	b.Kill()
	leader = follower(t, others)
	leader.awaits("the node says that the broker is down", "/readyz", func(a *answer) bool {
		return a.status == http.StatusOK && strings.Contains(string(a.body), "feed events down: ") && strings.Contains(string(a.body), "connection refused")
	})
	if err := b.Start(); err != nil {
		t.Fatal(err)
	}
	change(3, others...)
	remembered()

	for _, n := range others {
		n.Kill()
	}
	if err := writer.ProduceSync(t.Context(), kgo.StringRecord(`{"id":4}`), kgo.StringRecord("no JSON")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	for i, n := range nodes {
		nodes[i] = launch(t, n.Program, n.config)
	}
	for _, n := range nodes {
		n.serves()
	}
	// Which node leads may change until all of them know each other.
	testkit.Eventually(t, "the messages from while all nodes were down are read", func() error {
		var sum registry.FeedStatus
		for _, n := range nodes {
			f, err := n.feed()
			if err != nil {
				return err
			}
			sum.Changes, sum.Skipped, sum.Lost = sum.Changes+f.Changes, sum.Skipped+f.Skipped, sum.Lost+f.Lost
		}
		if sum.Changes < 1 || sum.Skipped < 1 || sum.Lost > 0 {
			return fmt.Errorf("%+v", sum)
		}
		return nil
	})
	change(5, nodes...)
}

// feed returns the state of the node's last feed. Those under `feeds` come after those of the registries.
func (n *node) feed() (registry.FeedStatus, error) {
	a, err := try(http.MethodGet, n.admin+"/v1/status", "")
	if err != nil {
		return registry.FeedStatus{}, err
	}
	var status registry.NodeStatus
	if err := json.Unmarshal(a.body, &status); err != nil || len(status.Feeds) == 0 {
		return registry.FeedStatus{}, fmt.Errorf("%v in %s", err, a.body)
	}
	return status.Feeds[len(status.Feeds)-1], nil
}

// follower waits until exactly one of the nodes follows the feed, and returns it.
func follower(t *testing.T, nodes []*node) (found *node) {
	t.Helper()
	testkit.Eventually(t, "one node follows the feed", func() error {
		var states []string
		for _, n := range nodes {
			f, err := n.feed()
			if err != nil {
				return err
			}
			if states = append(states, f.State); f.State == "following" {
				found = n
			}
		}
		slices.Sort(states)
		if states[0] != "following" || slices.ContainsFunc(states[1:], func(s string) bool { return s != "standby" }) {
			return fmt.Errorf("%v", states)
		}
		return nil
	})
	return found
}
