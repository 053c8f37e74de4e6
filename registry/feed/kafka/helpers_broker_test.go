package kafka_test

import (
	"os"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/registry/feed/kafka/kafkatest"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// withBrokers runs a test with a broker in memory, and with a real one if
// `make integration` has installed it.
func withBrokers(t *testing.T, test func(t *testing.T, b *kafkatest.Broker)) {
	t.Parallel()
	t.Run("in memory", func(t *testing.T) {
		b, err := kafkatest.InMemory(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { b.Kill() })
		test(t, b)
	})
	t.Run("real", func(t *testing.T) {
		jars := registrytest.Installed(t, "kafka")
		shared.Lock()
		defer shared.Unlock()
		if shared.broker == nil && shared.err == nil {
			if shared.dir, shared.err = os.MkdirTemp("", "kafka"); shared.err == nil {
				shared.broker, shared.err = kafkatest.Real(jars, shared.dir)
			}
		}
		if shared.err != nil {
			t.Fatal("the real Kafka: ", shared.err)
		}
		test(t, shared.broker)
	})
}

// shared is the only real broker of this process. TestMain ends it. One test at a
// time uses it, because some kill it, and each has topics of its own.
var shared struct {
	sync.Mutex
	broker *kafkatest.Broker
	dir    string
	err    error
}

// endBroker kills the real broker, if there is one, removes its data, and ends
// the process.
func endBroker(code int) {
	if shared.broker != nil {
		shared.broker.Kill()
	}
	if shared.dir != "" {
		_ = os.RemoveAll(shared.dir)
	}
	os.Exit(code)
}
