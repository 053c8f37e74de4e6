// Package natstest runs real NATS servers for tests.
package natstest

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A Server is a NATS server with JetStream, and the connection of an
// administrator to it.
type Server struct {
	jetstream.JetStream

	t       testing.TB
	address string
	dir     string
	admin   []nats.Option
	process *testkit.Process
	conn    *nats.Conn
}

// Open starts a server until the test ends. It leaves the test to `make
// servers`. The settings are added to the server's configuration. If they ask
// for a login, admin says how the administrator does it.
func Open(t testing.TB, settings string, admin ...nats.Option) *Server {
	t.Helper()
	p := testkit.NewProcess(t, testkit.Installed(t, "nats", "nats-server"), "-c", "nats.conf")
	s := &Server{t: t, process: p, address: net.JoinHostPort("127.0.0.1", testkit.Ports(t, 1)[0]), dir: p.Dir, admin: admin}
	config := fmt.Sprintf("listen: %q\njetstream: {store_dir: %q}\n%s\n", s.address, filepath.Join(s.dir, "data"), settings)
	if err := os.WriteFile(filepath.Join(s.dir, "nats.conf"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Kill)
	s.Start()
	return s
}

// URL returns the address of the server.
func (s *Server) URL() string { return "nats://" + s.address }

// Start starts the server again after Kill, with what it had.
func (s *Server) Start() {
	s.t.Helper()
	s.process.Start()
	s.process.Await("NATS is up", s.connect)
}

// connect connects the administrator, once JetStream answers.
func (s *Server) connect() error {
	conn, err := nats.Connect(s.URL(), append([]nats.Option{nats.NoReconnect()}, s.admin...)...)
	if err != nil {
		return err
	}
	js, err := jetstream.New(conn)
	if err == nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_, err = js.AccountInfo(ctx)
	}
	if err != nil {
		conn.Close()
		return err
	}
	s.conn, s.JetStream = conn, js
	return nil
}

// Kill ends the server without a warning.
func (s *Server) Kill() {
	s.conn.Close()
	s.process.Kill()
}

// Wipe removes everything that the server has stored. It must have been killed.
func (s *Server) Wipe() {
	s.t.Helper()
	if err := os.RemoveAll(filepath.Join(s.dir, "data")); err != nil {
		s.t.Fatal(err)
	}
}

// Stream creates a stream.
func (s *Server) Stream(config jetstream.StreamConfig) jetstream.Stream {
	s.t.Helper()
	stream, err := s.CreateStream(s.t.Context(), config)
	if err != nil {
		s.t.Fatal(err)
	}
	return stream
}

// Say publishes a message, and returns once the stream has it.
func (s *Server) Say(subject, body string) {
	s.t.Helper()
	if _, err := s.Publish(s.t.Context(), subject, []byte(body)); err != nil {
		s.t.Fatal(err)
	}
}
