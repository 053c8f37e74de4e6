package nats_test

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed/nats"
	"github.com/edgecache/edgecache/registry/feed/nats/natstest"
)

var _ registry.Feed = (*nats.Feed)(nil)

func users() jetstream.StreamConfig {
	return jetstream.StreamConfig{Name: "USERS", Subjects: []string{"users.>"}}
}

// placeIs waits until the bookmark has a sequence.
func placeIs(t *testing.T, s *natstest.Server, l *listener, sequence string) {
	t.Helper()
	l.until("for place "+sequence, func() bool {
		bucket, err := s.KeyValue(t.Context(), "edgecache")
		if err != nil {
			return false
		}
		entry, err := bucket.Get(t.Context(), "user-events")
		return err == nil && strings.Contains(string(entry.Value()), `"sequence":`+sequence+"}")
	})
}

func TestAFeedGoesOnWhereTheLastNodeWas(t *testing.T) {
	t.Parallel()
	s := natstest.Open(t, "")
	s.Stream(users())
	first := listen(t, options(s))
	first.hears("lost") // nobody has read the stream before
	s.Say("users.1", `{"value": "Jo"}`)
	s.Say("users.a.b", "")
	first.hears("lost", `1="Jo"`, "a.b")
	placeIs(t, s, first, "2")
	first.stop()

	s.Say("users.2", "")
	second := listen(t, options(s))
	second.hears("2")
	s.Say("users.3", "")
	second.hears("2", "3")
	second.stop()
	if len(second.errs) != 1 { // the end of its context
		t.Errorf("errors: %q", second.errs)
	}
}

// A message may be forgotten only when its invalidation is on the disk of a node
// that reaches the others.
func TestThePlaceMovesOnOnlyWithTheCluster(t *testing.T) {
	t.Parallel()
	s := natstest.Open(t, "")
	s.Stream(users())
	first := listen(t, options(s))
	placeIs(t, s, first, "0")
	first.change(func() { first.cutOff = true })
	s.Say("users.1", "")
	first.hears("lost", "1")
	first.change(func() { first.beats = 0 })
	first.until("for two signs of life, after which it could have remembered its place", func() bool { return first.beats > 1 })
	first.change(func() { first.broken = errors.New("disk full") })
	s.Say("users.2", "")
	first.says("disk full")

	second := listen(t, options(s)) // the other nodes have their own leader, who reads the same
	second.hears("1", "2")
	first.change(func() { first.broken = nil })
	first.hears("lost", "1", "2")
}

// recreate deletes the stream, and creates another with as many messages.
func recreate(t *testing.T, s *natstest.Server) error {
	err := s.DeleteStream(t.Context(), "USERS")
	s.Stream(users())
	for _, subject := range []string{"users.5", "users.6", "users.7", "users.8"} {
		s.Say(subject, "")
	}
	return err
}

func TestWhatNobodyReadIsLostOnce(t *testing.T) {
	for _, c := range []struct {
		name   string
		config func(c *jetstream.StreamConfig)
		happen func(t *testing.T, s *natstest.Server, stream jetstream.Stream) error // while nobody reads
		want   []string
	}{
		{"by a limit", func(c *jetstream.StreamConfig) { c.MaxMsgs = 2 }, nil, []string{"lost"}},
		{"by nothing", nil, nil, []string{"2", "3", "4"}},
		{"by a purge", nil, func(t *testing.T, s *natstest.Server, stream jetstream.Stream) error {
			return stream.Purge(t.Context())
		}, []string{"lost"}},
		{"one message", nil, func(t *testing.T, s *natstest.Server, stream jetstream.Stream) error {
			return stream.DeleteMsg(t.Context(), 2)
		}, []string{"lost", "3", "4"}},
		{"but a newer one is there", func(c *jetstream.StreamConfig) { c.MaxMsgsPerSubject = 1 }, func(t *testing.T, s *natstest.Server, stream jetstream.Stream) error {
			s.Say("users.3", "")
			return nil
		}, []string{"2", "4", "3"}},
		{"with the stream", nil, func(t *testing.T, s *natstest.Server, stream jetstream.Stream) error {
			return recreate(t, s)
		}, []string{"lost"}},
		{"with the bookmark", nil, func(t *testing.T, s *natstest.Server, stream jetstream.Stream) error {
			return s.DeleteKeyValue(t.Context(), "edgecache")
		}, []string{"lost"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s, config := natstest.Open(t, ""), users()
			if c.config != nil {
				c.config(&config)
			}
			stream := s.Stream(config)
			s.Say("users.1", "")
			first := listen(t, options(s))
			placeIs(t, s, first, "1")
			first.stop()
			for _, subject := range []string{"users.2", "users.3", "users.4"} {
				s.Say(subject, "")
			}
			if c.happen != nil && c.happen(t, s, stream) != nil {
				t.Fatal("the server refuses that")
			}
			second := listen(t, options(s))
			second.hears(c.want...)
			s.Say("users.on", "")
			second.hears(append(c.want, "on")...)
		})
	}
}

// A feed that reads a part of a stream must not take what others have there for
// its own.
func TestMessagesOfOthersAreNotLost(t *testing.T) {
	t.Parallel()
	s := natstest.Open(t, "")
	s.Stream(jetstream.StreamConfig{Name: "USERS", Subjects: []string{"users.*", "orders.*"}, MaxMsgs: 10})
	o := options(s)
	o.Subject = "users.*"
	l := listen(t, o)
	l.hears("lost")
	for range 30 {
		s.Say("orders.1", "")
	}
	placeIs(t, s, l, "30")
	s.Say("users.1", "")
	l.hears("lost", "1")
	l.stop()
	again := listen(t, o)
	s.Say("users.2", "")
	again.until("for 2", func() bool { return len(again.heard) > 0 && again.heard[len(again.heard)-1] == "2" })
	again.stop()
	if again.heard[0] == "lost" {
		t.Errorf("heard %q", again.heard)
	}
}

// A name that is too long costs itself alone, and messages that do not fit into one
// request come in several.
func TestNoMessageStopsTheRest(t *testing.T) {
	t.Parallel()
	s := natstest.Open(t, "")
	s.Stream(users())
	first := listen(t, options(s))
	placeIs(t, s, first, "0")
	first.stop()
	s.Say("users."+strings.Repeat("x", 600), "")
	want := []string{"skipped"}
	for i := range 40 { // 36 MB
		s.Say("users."+strconv.Itoa(i), strings.Repeat("x", 900<<10))
		want = append(want, strconv.Itoa(i))
	}
	l := listen(t, options(s))
	l.until("for all", func() bool { return len(l.heard) >= len(want) })
	l.stop()
	slices.Sort(l.heard) // a batch tells what was skipped after the rest
	slices.Sort(want)
	if !slices.Equal(l.heard, want) || len(l.errs) != 1 {
		t.Errorf("heard %q, errors %q", l.heard, l.errs)
	}
}

// If another cluster wrote its own place under the same key, a node that takes over
// would skip messages.
func TestTwoClustersWithOneGroupAreTold(t *testing.T) {
	t.Parallel()
	s := natstest.Open(t, "")
	s.Stream(users())
	near := listen(t, options(s))
	near.hears("lost") // it has a place now, which the other one finds
	far := listen(t, options(s))
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end); <-time.After(50 * time.Millisecond) {
		s.Say("users.1", "")
		told := false
		for _, l := range []*listener{near, far} {
			l.change(func() {
				told = told || strings.Contains(strings.Join(l.errs, ""), "another node remembers its place as user-events")
			})
		}
		if told {
			return
		}
	}
	t.Error("nobody says that two clusters share a group")
}

func TestASubjectThatTheStreamDoesNotHaveIsReported(t *testing.T) {
	t.Parallel()
	s := natstest.Open(t, "")
	s.Stream(jetstream.StreamConfig{Name: "USERS", Subjects: []string{"users.*.changed", "users"}})
	for _, subject := range []string{"user.>", "users.*", "users.1.changed.>"} {
		o := options(s)
		o.Subject = subject
		listen(t, o).says("subject: the stream USERS has no " + subject + "; it has users.*.changed, users")
	}
	for i, subject := range []string{">", "*", "*.1.>", "users.1.changed"} {
		o := options(s)
		o.Subject, o.Group = subject, strconv.Itoa(i)
		listen(t, o).hears("lost")
	}
}
