package etcd_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/etcd"
)

// patience is how long a test waits for something that should take milliseconds.
const patience = 30 * time.Second

// A server is a real member of an etcd cluster.
type server struct {
	*testkit.Process
	t      testing.TB
	name   string
	dir    string // of its data
	client string // its URLs
	peer   string
	args   []string
}

// oldest returns the oldest etcd that the manual names.
func oldest(t testing.TB) string { return testkit.Installed(t, "etcd", "usr/bin/etcd") }

// eachVersion runs a test with the oldest and the newest etcd, side by side.
func eachVersion(t *testing.T, test func(t *testing.T, program string)) {
	t.Parallel()
	t.Run("oldest", func(t *testing.T) {
		t.Parallel()
		test(t, oldest(t))
	})
	t.Run("newest", func(t *testing.T) {
		testkit.FurtherVersion(t, "etcd-newest")
		t.Parallel()
		test(t, testkit.Installed(t, "etcd-newest", "bin/etcd"))
	})
}

// startServer starts a cluster of one member.
func startServer(t testing.TB, args ...string) *server {
	t.Helper()
	return startProgram(t, oldest(t), args...)
}

func startProgram(t testing.TB, program string, args ...string) *server {
	t.Helper()
	s := newServer(t, program, "only", args...)
	s.start("only=" + s.peer)
	s.ready()
	return s
}

func newServer(t testing.TB, program, name string, args ...string) *server {
	t.Helper()
	p, ports := testkit.NewProcess(t, program), testkit.Ports(t, 2)
	return &server{
		Process: p, t: t, name: name, dir: filepath.Join(p.Dir, "data"), args: args,
		client: "http://127.0.0.1:" + ports[0], peer: "http://127.0.0.1:" + ports[1],
	}
}

// start starts the member with the data that it has. cluster are all members.
func (s *server) start(cluster string) {
	s.t.Helper()
	s.Args = append([]string{
		"--name", s.name, "--data-dir", s.dir, "--initial-cluster", cluster, "--listen-client-urls", s.client, "--advertise-client-urls", s.client,
		"--listen-peer-urls", s.peer, "--initial-advertise-peer-urls", s.peer, "--heartbeat-interval", "20", "--election-timeout", "200",
	}, s.args...)
	s.Start()
}

// ready waits until the server answers, whoever may ask it.
func (s *server) ready() {
	s.t.Helper()
	s.Await("etcd is up", func() error {
		conn, err := net.Dial("tcp", strings.TrimPrefix(strings.TrimPrefix(s.client, "http://"), "https://"))
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

func (s *server) restart() {
	s.t.Helper()
	s.Kill()
	s.start(s.name + "=" + s.peer)
	s.ready()
}

// wipe restarts the server without its data.
func (s *server) wipe() {
	s.t.Helper()
	s.Kill()
	if err := os.RemoveAll(s.dir); err != nil {
		s.t.Fatal(err)
	}
	s.restart()
}

func (s *server) pause() { testkit.Pause(s.t, s.Pid()) }

func (s *server) resume() {
	s.t.Helper()
	s.Signal(syscall.SIGCONT)
}

// writer returns a client that writes to etcd as other programs do.
func (s *server) writer() *clientv3.Client {
	s.t.Helper()
	quick := backoff.Config{BaseDelay: 10 * time.Millisecond, Multiplier: 1.2, MaxDelay: 50 * time.Millisecond}
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{s.client}, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: quick, MinConnectTimeout: time.Second}),
	}})
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

// open returns a source that reads from the server.
func (s *server) open(change ...func(*etcd.Options)) *etcd.Source {
	s.t.Helper()
	o := etcd.Options{Name: "etcd", Address: registry.Strings{s.client}, Layout: "go-micro", Timeout: patience, Documents: true}
	for _, c := range change {
		c(&o)
	}
	source, err := etcd.New(o)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = source.Close() }) // it returns no error
	return source
}

// do calls etcd until it answers. After a start it may have no leader yet.
func do[T any](t testing.TB, call func(ctx context.Context) (T, error)) T {
	t.Helper()
	var answer T
	testkit.Eventually(t, "etcd answers", func() (err error) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		answer, err = call(ctx)
		return err
	})
	return answer
}

// put writes keys and their values, all at one revision.
func put(t testing.TB, c *clientv3.Client, pairs ...string) {
	t.Helper()
	var ops []clientv3.Op
	for i := 0; i < len(pairs); i += 2 {
		ops = append(ops, clientv3.OpPut(pairs[i], pairs[i+1]))
	}
	do(t, func(ctx context.Context) (*clientv3.TxnResponse, error) { return c.Txn(ctx).Then(ops...).Commit() })
}

// micro returns the key and the value that go-micro writes for a node.
func micro(prefix, service, id, address string) (key, value string) {
	data, err := json.Marshal(map[string]any{
		"name": service, "version": "1.0.0", "metadata": nil, "endpoints": []any{},
		"nodes": []any{map[string]any{"id": id, "address": address, "metadata": map[string]string{"protocol": "grpc"}}},
	})
	if err != nil {
		panic(err) // texts always marshal
	}
	return prefix + strings.ReplaceAll(service, "/", "-") + "/" + strings.ReplaceAll(id, "/", "-"), string(data)
}

func addressOf(in registry.Instance) string {
	e := in.Main()
	return net.JoinHostPort(e.Address, strconv.Itoa(int(e.Port)))
}

// describe returns the instances of a record on one line, or the error.
func describe(rec *registry.Record, err error) string {
	if err != nil {
		return err.Error()
	}
	var parts []string
	for _, in := range rec.Instances {
		parts = append(parts, fmt.Sprintf("%s=%s", in.ID, addressOf(in)))
	}
	return strings.Join(parts, " ")
}

func sorted(names []string) []string {
	slices.Sort(names)
	return names
}

// A way leads to a server, and can be blocked.
type way struct {
	t        testing.TB
	to, port string
	gate     sync.Mutex // held while the way is blocked

	mu       sync.Mutex // protects the fields below
	listener net.Listener
	conns    []net.Conn
	running  sync.WaitGroup
}

func wayTo(t testing.TB, s *server) *way {
	t.Helper()
	w := &way{t: t, to: strings.TrimPrefix(s.client, "http://"), port: testkit.Ports(t, 1)[0]}
	w.open()
	t.Cleanup(w.close)
	return w
}

func (w *way) address() string { return "127.0.0.1:" + w.port }

func (w *way) open() {
	w.t.Helper()
	l := testkit.Listen(w.t, w.address())
	w.listener = l
	w.running.Go(func() {
		for {
			from, err := l.Accept()
			if err != nil {
				return // closed
			}
			w.gate.Lock()
			to, err := net.Dial("tcp", w.to)
			w.gate.Unlock()
			if err != nil {
				_ = from.Close()
				continue
			}
			w.mu.Lock()
			w.conns = append(w.conns, from, to)
			w.mu.Unlock()
			w.running.Go(func() { _, _ = io.Copy(from, to); _ = from.Close() })
			w.running.Go(func() { _, _ = io.Copy(to, from); _ = to.Close() })
		}
	})
}

// block cuts all connections, and lets new ones wait.
func (w *way) block() {
	w.gate.Lock()
	w.cut()
}

func (w *way) unblock() { w.gate.Unlock() }

func (w *way) cut() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.conns {
		_ = c.Close()
	}
	w.conns = nil
}

func (w *way) close() {
	_ = w.listener.Close()
	w.cut()
	w.running.Wait()
}
