//go:build linux

package promises_test

import (
	"context"
	"net"
	"strings"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
	"github.com/edgecache/edgecache/registry/feed/kafka/kafkatest"
	"github.com/edgecache/edgecache/registry/feed/nats/natstest"
)

// announced takes a registry that tells nobody of changes, and makes its writer send
// a message after each. The message has the name that clients use.
func announced(s *server, broker *relay.Relay, feed object, say func(name string) error) *server {
	s.broker, s.feed = broker, with(feed, object{"address": broker.Address})
	put := s.put
	s.put = func(name, address string) error {
		if err := put(name, address); err != nil {
			return err
		}
		return say(name[strings.LastIndex(name, "-")+1:])
	}
	return s
}

func openNATS(r *run) *server {
	nats := natstest.Open(r.t, "")
	nats.Stream(jetstream.StreamConfig{Name: "CHANGES", Subjects: []string{"changes.>"}})
	broker := relay.Start(r.t, r.address(), strings.TrimPrefix(nats.URL(), "nats://"))
	return announced(openHTTPJSON(r), broker, object{"stream": "CHANGES", "subject": "changes.>"}, func(name string) error {
		ctx, cancel := context.WithTimeout(r.ctx, testkit.Patience)
		defer cancel()
		_, err := nats.Publish(ctx, "changes."+name, nil)
		return err
	})
}

// An advertising listener has the address of the relay in front of it. A broker
// tells its clients that address, and they would otherwise go around the relay.
type advertising struct {
	net.Listener
	address net.Addr
}

func (a advertising) Addr() net.Addr { return a.address }

func openKafka(r *run) *server { return withKafka(r, openHTTPJSON(r), object{}) }

// openPurgedMirror starts an API whose changes purge the mirrors, which can then have a
// long TTL.
func openPurgedMirror(r *run) *server {
	return withKafka(r, openMirrored(r), object{"selects": "url", "changes": "/{key}"})
}

func withKafka(r *run, s *server, mapping object) *server {
	front, err := net.ResolveTCPAddr("tcp", r.address())
	r.must(err)
	kafka, err := kafkatest.InMemory(r.t.TempDir(), kfake.SeedTopics(2, "changes"), kfake.ListenFn(func(network, address string) (net.Listener, error) {
		l, err := net.Listen(network, address)
		return advertising{l, front}, err
	}))
	r.must(err)
	r.t.Cleanup(kafka.Kill)
	writer, err := kgo.NewClient(kgo.SeedBrokers(kafka.Address), kgo.DefaultProduceTopic("changes"), kgo.ProducerLinger(0),
		kgo.Dialer(func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, kafka.Address)
		}))
	r.must(err)
	r.t.Cleanup(writer.Close)
	return announced(s, relay.Start(r.t, front.String(), kafka.Address), with(mapping, object{"topic": "changes"}), func(name string) error {
		return writer.ProduceSync(r.ctx, kgo.KeyStringRecord(name, "")).FirstErr()
	})
}
