package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/feed/kafka/kafkatest"
)

const (
	messageCount = 200
	messagePause = 20 * time.Millisecond // between two messages, so that none waits for another
	messageNames = 20

	messageRate = 20_000 // a second
	messageKeys = 100_000
	// messageLinger lets the broker get few batches. It shares a core with the load
	// generator, which would otherwise be slower while messages come.
	messageLinger = 200 * time.Millisecond
)

const kafkaFeed = "feeds: [{name: events, type: kafka, address: %q, topic: events, group: events}]"

// startKafka runs a real broker on the load's core, and returns a client of it
// that writes to a new topic.
func (b *bench) startKafka(ctx context.Context, linger time.Duration) (*kgo.Client, *kafkatest.Broker, error) {
	jars, err := testkit.Find("kafka")
	if err != nil {
		return nil, nil, missing("Kafka", "scripts/install/kafka installs it")
	}
	dir, err := os.MkdirTemp(b.dir, "kafka")
	if err != nil {
		return nil, nil, err
	}
	broker, err := kafkatest.Real(jars, dir, "taskset", "-c", core(b.cores.load))
	if err != nil {
		return nil, nil, err
	}
	b.stops = append(b.stops, func() error { broker.Kill(); return nil })
	writer, err := kgo.NewClient(kgo.SeedBrokers(broker.Address), kgo.DefaultProduceTopic("events"), kgo.ProducerLinger(linger))
	if err != nil {
		return nil, nil, err
	}
	b.stops = append(b.stops, func() error { writer.Close(); return nil })
	err = kafkatest.CreateTopic(ctx, writer, "events", 4)
	return writer, broker, err
}

// kafkaChange changes a registry, says so in a topic, and asks three nodes until
// each answers with the change.
func kafkaChange(ctx context.Context, b *bench) (result, error) {
	writer, broker, err := b.startKafka(ctx, 0)
	if err != nil {
		return result{}, err
	}
	changing := &marks{of: map[string]string{}}
	registry := httptest.NewServer(changing)
	b.stops = append(b.stops, func() error { registry.Close(); return nil })
	nodes, err := b.startCluster(ctx, "kafka", fmt.Sprintf("  - {name: changing, type: httpjson, address: %q, path: \"/{name}\", ttl: 1h, rate: 0}\n", registry.URL), 3,
		fmt.Sprintf(kafkaFeed, broker.Address))
	if err != nil {
		return result{}, err
	}
	client := &http.Client{Timeout: 10 * time.Second}
	defer client.CloseIdleConnections()
	var took []float64
	for i := range messageNames + messageCount { // the first messages warm up
		name := fmt.Sprint("name-", i%messageNames)
		for _, n := range nodes {
			if _, err := n.hits(ctx, n.service(name)); err != nil {
				return result{}, err
			}
		}
		mark := fmt.Sprintf("mark-%d-", i)
		changing.set(name, mark)
		began := time.Now()
		if err := writer.ProduceSync(ctx, &kgo.Record{Key: []byte(name)}).FirstErr(); err != nil {
			return result{}, err
		}
		err := together(len(nodes), func(of int) error { return answersWith(ctx, client, nodes[of].service(name), mark) })
		if err != nil {
			return result{}, fmt.Errorf("message %d: %w", i, err)
		}
		if i >= messageNames {
			took = append(took, float64(time.Since(began))/float64(time.Millisecond))
		}
		pause(ctx, messagePause)
	}
	q := quantiles(took, 0.5, 0.99, 1)
	r := result{note: fmt.Sprintf("%d messages, median %.1f ms, worst %.1f ms; writing the message and asking the nodes are part of it", len(took), q[0], q[2])}
	r.summarise([]float64{q[1]})
	return r, nil
}

// answersWith asks until the answer contains a text.
func answersWith(ctx context.Context, client *http.Client, url, text string) error {
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return err
		}
		resp, err := client.Do(req)
		if err != nil {
			return err
		}
		body, err := io.ReadAll(resp.Body)
		if err = errors.Join(err, resp.Body.Close()); err != nil || bytes.Contains(body, []byte(text)) {
			return err
		}
	}
	return fmt.Errorf("%s: no %s within 10 s", url, text)
}

// kafkaRate compares hits while messages come with hits while there are none.
func kafkaRate(ctx context.Context, b *bench) (result, error) {
	writer, broker, err := b.startKafka(ctx, messageLinger)
	if err != nil {
		return result{}, err
	}
	o, err := b.newOrigin(nil)
	if err != nil {
		return result{}, err
	}
	n, err := b.startNode(ctx, "kafka-rate", fmt.Sprintf(plainRegistry, o.address), fmt.Sprintf(kafkaFeed, broker.Address))
	if err != nil {
		return result{}, err
	}
	if _, err := n.hits(ctx, n.service(name)); err != nil {
		return result{}, err
	}
	keys := make([][]byte, messageKeys)
	for i := range keys {
		keys[i] = fmt.Appendf(nil, "other-%d", i)
	}
	hits := b.wrk(n.service(name))
	var rates, lags []float64
	under := func(ctx context.Context) (sample, error) {
		writing, stop := context.WithCancel(ctx)
		defer stop()
		sent := make(chan float64, 1)
		go func() { sent <- writeSteadily(writing, writer, keys) }()
		s, err := hits(ctx)
		stop()
		rates = append(rates, <-sent)
		all, lagErr := kadm.NewClient(writer).Lag(ctx, "events")
		lag := all["events"]
		lags = append(lags, float64(lag.Lag.Total()))
		return s, errors.Join(err, lagErr, lag.Error())
	}
	idle := func(ctx context.Context) (sample, error) {
		b.cores.rest(ctx)
		return hits(ctx)
	}
	r, err := b.versus(ctx, contender{"messages come", under}, contender{"none come", idle})
	if err != nil {
		return r, err
	}
	lag := quantiles(lags, 1)[0]
	r.note = fmt.Sprintf("%.0f messages a second, each of one of %d names; at the end of a round at most %.0f were not committed", median(rates), messageKeys, lag)
	if median(rates) < 0.95*messageRate || lag > messageRate {
		return r, errors.New(r.note)
	}
	return r, nil
}

// writeSteadily writes messages until ctx ends, and returns how many it wrote in a
// second.
func writeSteadily(ctx context.Context, writer *kgo.Client, keys [][]byte) float64 {
	patient := context.WithoutCancel(ctx)
	began, sent := time.Now(), 0
	tick := time.NewTicker(messageLinger / 4)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return float64(sent) / time.Since(began).Seconds()
		}
		for due := int(time.Since(began).Seconds() * messageRate); sent < due; sent++ {
			writer.Produce(patient, &kgo.Record{Key: keys[sent%messageKeys]}, nil)
		}
	}
}
