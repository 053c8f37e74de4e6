package kafka

import (
	"context"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/edgecache/edgecache/internal/testkit"
)

// isTooLarge has nothing but the text to go by.
func TestFranzGoNamesBrokerMaxReadBytesWhenItRefusesALongAnswer(t *testing.T) {
	var brokers sync.WaitGroup
	defer brokers.Wait()
	client, err := kgo.NewClient(kgo.SeedBrokers("127.0.0.1:1"), kgo.Dialer(func(context.Context, string, string) (net.Conn, error) {
		own, broker := net.Pipe()
		brokers.Go(func() { _, _ = io.Copy(io.Discard, broker) })
		brokers.Go(func() { _, _ = broker.Write([]byte{0x7f, 0, 0, 0}) }) // the length of an answer
		return own, nil
	}))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	if err := client.Ping(ctx); !isTooLarge(err) {
		t.Errorf("%v is not recognised", err)
	}
}
