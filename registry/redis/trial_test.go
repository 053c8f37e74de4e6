package redis_test

import (
	"context"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/redis"
)

// documentedRule returns the rule of the user that the manual shows.
func documentedRule(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("../../docs/connect/redis.md")
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`ACL SETUSER edgecache ([^\n]+)`).FindSubmatch(text)
	if found == nil {
		t.Fatal("docs/connect/redis.md has no line ACL SETUSER edgecache")
	}
	return strings.ReplaceAll(string(found[1]), "'", "")
}

func asUser(o *redis.Options) {
	o.Username, o.Password, o.Prefix = "edgecache", "secret", registry.Strings{"user:"}
}

// follow follows the source until it ends by itself or tells of the first
// batch.
func follow(t *testing.T, src *redis.Source) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), deadline)
	defer cancel()
	err := src.Follow(ctx, func(registry.Batch) (bool, error) { cancel(); return true, nil })
	if err == context.Canceled {
		return nil
	}
	return err
}

func TestTheRightsInTheManualAreEnough(t *testing.T) {
	s := start(t)
	s.do("ACL SETUSER edgecache " + documentedRule(t))
	s.do("SET user:1 a")
	src := s.open(func(o *redis.Options) { asUser(o); o.List = true })
	rec, err := lookup(t, src, "user:1", nil)
	if err != nil || rec.Wishes != registry.NoWishes || strings.HasPrefix(rec.Revision.Token, "-") {
		t.Errorf("lookup: %+v, %v; want a record with the history of the data set and without wishes", rec, err)
	}
	if names, err := src.List(t.Context()); err != nil || len(names) != 1 {
		t.Errorf("list: %q, %v", names, err)
	}
	if err := follow(t, src); err != nil {
		t.Errorf("follow: %v", err)
	}
}

// Without the right to hear of changes, the node asks again soon, and says what
// is missing.
func TestWithoutTheRightToTrackingAnswersAreFreshForAShortTime(t *testing.T) {
	s := start(t)
	s.do("ACL SETUSER edgecache " + documentedRule(t) + " -client|tracking")
	s.do("SET user:1 a")
	src := s.open(asUser)
	rec, err := lookup(t, src, "user:1", nil)
	if err != nil || rec.Wishes.TTL != 5*time.Second {
		t.Errorf("lookup: %+v, %v; want a TTL of 5 s", rec, err)
	}
	if err := follow(t, src); err == nil || !strings.Contains(err.Error(), "answers are fresh for 5s only: Redis 6 or newer, and a user with the right +client|tracking expected") {
		t.Errorf("follow: %v", err)
	}
	s.do("ACL SETUSER edgecache +client|tracking") // it works without a new connection
	if err := follow(t, src); err != nil {
		t.Errorf("follow with the right: %v", err)
	}
}

// Many lookups begin at once when a node starts. Only one of them tries whether
// changes are reported, and the others do not know yet.
func TestNoAnswerIsFreshForLongBeforeTheFirstTrial(t *testing.T) {
	s := start(t, "--rename-command", "HELLO", "")
	s.do("SET k v")
	src := s.open(nil)
	var lookups sync.WaitGroup
	for range 20 {
		lookups.Go(func() {
			if rec, err := lookup(t, src, "k", nil); err != nil || rec.Wishes.TTL != 5*time.Second {
				t.Errorf("%+v, %v; want a TTL of 5 s", rec, err)
			}
		})
	}
	lookups.Wait()
}

// A server before Redis 6 has neither the command HELLO nor tracking.
func TestAnOldServerIsAsked(t *testing.T) {
	s := start(t, "--rename-command", "HELLO", "")
	s.do("SET user:1 a")
	s.do("HSET user:2 a 1")
	src := s.open(nil)
	for _, name := range []string{"user:1", "user:2"} {
		if rec, err := lookup(t, src, name, nil); err != nil || rec.Wishes.TTL != 5*time.Second {
			t.Errorf("%s: %+v, %v; want a TTL of 5 s", name, rec, err)
		}
	}
	if err := follow(t, src); err == nil || !strings.Contains(err.Error(), "Redis 6 or newer") {
		t.Errorf("follow: %v", err)
	}
}
