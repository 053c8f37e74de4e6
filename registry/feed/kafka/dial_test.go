package kafka_test

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nameserver"
	"github.com/edgecache/edgecache/internal/testkit/relay"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed/kafka"
	"github.com/edgecache/edgecache/registry/feed/kafka/kafkatest"
)

// A namedListener makes a broker tell its clients a host name.
type namedListener struct {
	net.Listener
	name namedAddr
}

type namedAddr string

func (namedAddr) Network() string  { return "tcp" }
func (a namedAddr) String() string { return string(a) }

func (l namedListener) Addr() net.Addr { return l.name }

func TestAFeedFollowsTheHostNameWithoutLosingAMessage(t *testing.T) {
	port := testkit.Ports(t, 1)[0]
	b, err := kafkatest.InMemory(t.TempDir(), kfake.ListenFn(func(network, address string) (net.Listener, error) {
		l, err := net.Listen(network, address)
		return namedListener{l, namedAddr(net.JoinHostPort(nameserver.Host, port))}, err
	}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Kill)
	move := nameserver.StartMoveAt(t, port, b.Address, b.Address)
	b.Address = move.Address
	name, writer := topic(t, b, 1)
	r := begin(t, b, kafka.Options{Topic: registry.Strings{name}})
	var fetched atomic.Bool // at the new address; the writer stays at the old one, and never reads
	move.New.Tap(func(client, server io.Writer) (toClient, toServer io.Writer) {
		return relay.WriterFunc(func(p []byte) (int, error) {
			if strings.Contains(string(p), "message-") {
				fetched.Store(true)
			}
			return client.Write(p)
		}), server
	})
	move.Now()
	var want []string
	testkit.Until(t, "messages come from the new address", func() bool {
		want = append(want, fmt.Sprint("message-", len(want)))
		write(t, writer, name, want[len(want)-1])
		return fetched.Load()
	})
	r.reads(t, want...)
}
