package redis_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/redis"
)

// deadline is how long anything may take on a busy machine.
const deadline = time.Minute

// A server is a real Redis that keeps its data in a directory.
type server struct {
	*testkit.Process
	t       testing.TB
	address string
	client  rueidis.Client // of the test; nil: the server is down
	secret  string         // the password of the default user
}

func (s *server) pause() { testkit.Pause(s.t, s.Pid()) }

// start starts a server that writes each change to the disk before it answers.
func start(t testing.TB, args ...string) *server {
	t.Helper()
	s := prepare(t, testkit.Installed(t, "redis", "redis-server"), append([]string{"--appendonly", "yes", "--appendfsync", "always"}, args...)...)
	s.start()
	return s
}

// eachVersion runs a test with the oldest Redis that reports changes, the one of the
// other tests, and the newest, side by side.
func eachVersion(t *testing.T, test func(t *testing.T, start func(args ...string) *server)) {
	t.Parallel()
	for name, file := range map[string]string{"redis-oldest": "bin/redis-server", "redis": "redis-server", "redis-newest": "bin/redis-server"} {
		t.Run(name, func(t *testing.T) {
			if name != "redis" {
				testkit.FurtherVersion(t, name)
			}
			t.Parallel()
			test(t, func(args ...string) *server {
				s := prepare(t, testkit.Installed(t, name, file), args...)
				s.start()
				return s
			})
		})
	}
}

func prepare(t testing.TB, path string, args ...string) *server {
	t.Helper()
	port := testkit.Ports(t, 1)[0]
	s := &server{Process: testkit.NewProcess(t, path), t: t, address: "127.0.0.1:" + port}
	s.Args = append([]string{"--port", port, "--bind", "127.0.0.1", "--dir", s.Dir, "--save", ""}, args...)
	t.Cleanup(s.kill)
	return s
}

func (s *server) start() {
	s.t.Helper()
	s.Start()
	s.Await("the server answers", func() error {
		client, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{s.address}, ForceSingleClient: true,
			DisableCache: true, Password: s.secret, AlwaysPipelining: true})
		if err == nil {
			err = client.Do(context.Background(), client.B().Ping().Build()).Error()
		}
		if err == nil {
			s.client = client
		} else if client != nil {
			client.Close()
		}
		return err
	})
}

// kill ends the server as a power cut would.
func (s *server) kill() {
	if s.client == nil {
		return
	}
	s.client.Close()
	s.client = nil
	s.Kill()
}

// killEmpty does the same, and then loses the data.
func (s *server) killEmpty() {
	s.t.Helper()
	s.kill()
	if err := os.RemoveAll(filepath.Join(s.Dir, "appendonlydir")); err != nil {
		s.t.Fatal(err)
	}
}

// do runs a command, which must succeed. A word may have spaces only in a
// further argument.
func (s *server) do(command string, args ...string) string {
	s.t.Helper()
	words := append(strings.Fields(command), args...)
	ctx, cancel := context.WithTimeout(context.Background(), deadline)
	defer cancel()
	answer := s.client.Do(ctx, s.client.B().Arbitrary(words...).Build())
	if err := answer.Error(); err != nil && !rueidis.IsRedisNil(err) {
		s.t.Fatalf("%.80q: %v", words, err)
	}
	if n, err := answer.ToInt64(); err == nil {
		return fmt.Sprint(n)
	}
	text, _ := answer.ToString()
	return text
}

// says reports whether the answer to a command has a text in it. A server that
// does not answer says nothing.
func (s *server) says(command, text string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), deadline)
	defer cancel()
	answer, _ := s.client.Do(ctx, s.client.B().Arbitrary(strings.Fields(command)...).Build()).ToString()
	return strings.Contains(answer, text)
}

// open returns a source for the server. change may be nil.
func (s *server) open(change func(o *redis.Options)) *redis.Source {
	s.t.Helper()
	o := redis.Defaults()
	o.Address, o.Name = registry.Strings{s.address}, "users"
	if change != nil {
		change(&o)
	}
	src, err := redis.New(o)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = src.Close() })
	return src
}

func lookup(t testing.TB, s *redis.Source, name string, have *registry.Record) (*registry.Record, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), deadline)
	defer cancel()
	return s.Lookup(ctx, name, have)
}

// another returns a function that runs commands over a connection of its own.
func (s *server) another() func(words ...string) error {
	s.t.Helper()
	client, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{s.address}, ForceSingleClient: true, DisableCache: true})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(client.Close)
	return func(words ...string) error {
		return client.Do(context.Background(), client.B().Arbitrary(words...).Build()).Error()
	}
}
