// Package postgrestest runs a real PostgreSQL for tests, and builds the example adapter
// that reads it.
package postgrestest

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// nobody runs the server if the tests run as root, which PostgreSQL refuses.
const nobody = "65534"

// A Server is a PostgreSQL that takes TLS, and asks for passwords by SCRAM.
type Server struct {
	Address string
	Socket  string // the path of its Unix socket, on which it asks for no password
	CA      string // the path of the authority of its certificate

	t       testing.TB
	dir     string
	bin     string
	process *testkit.Process

	mu      sync.Mutex // protects the fields below
	psql    *exec.Cmd
	typed   io.Writer
	printed *bufio.Scanner
}

// Start runs a server until the test ends.
func Start(t testing.TB) *Server {
	t.Helper()
	installed, err := filepath.EvalSymlinks(testkit.Installed(t, "postgres")) // see scripts/install/postgres
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("", "postgres") // another user cannot enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) }) // what is left is among the system's temporary files
	port := testkit.Ports(t, 1)[0]
	s := &Server{Address: net.JoinHostPort("127.0.0.1", port), Socket: filepath.Join(dir, ".s.PGSQL."+port), CA: filepath.Join(dir, "server.crt"),
		t: t, dir: dir, bin: filepath.Join(installed, "bin")}
	certificate := testkit.NewAuthority(t, "postgres")
	key := filepath.Join(dir, "server.key")
	s.must(errors.Join(os.WriteFile(s.CA, certificate.CertPEM, 0o600), os.WriteFile(key, certificate.KeyPEM, 0o600)))
	if os.Getuid() == 0 {
		s.run("chown", "-R", nobody, dir)
	}
	data := filepath.Join(dir, "data")
	s.run(s.unprivileged("initdb", "-D", data, "-U", "postgres", "--auth-local=trust", "--auth-host=scram-sha-256", "-E", "UTF8", "--no-locale", "--no-sync")...)
	args := s.unprivileged("postgres", "-D", data, "-h", "127.0.0.1", "-p", port, "-k", dir, "--max_connections=400", "--shared_buffers=16MB",
		"--fsync=off", "--autovacuum=off", "--jit=off", "--ssl=on", "--ssl_cert_file="+s.CA, "--ssl_key_file="+key)
	s.process = testkit.NewProcess(t, args[0], args[1:]...)
	t.Cleanup(s.stop)
	s.start()
	return s
}

func (s *Server) unprivileged(program string, args ...string) []string {
	command := append([]string{filepath.Join(s.bin, program)}, args...)
	if os.Getuid() != 0 {
		return command
	}
	return append([]string{"setpriv", "--reuid", nobody, "--regid", nobody, "--clear-groups", "--pdeathsig", "QUIT"}, command...)
}

func (s *Server) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *Server) run(command ...string) {
	s.t.Helper()
	c := exec.Command(command[0], command[1:]...)
	c.Dir = s.dir
	if out, err := c.CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v\n%s", strings.Join(command, " "), err, out)
	}
}

func (s *Server) start() {
	s.process.Start()
	s.process.Await("PostgreSQL is up", func() error { return s.Exec("SELECT") })
}

// stop ends the server at once. Kill alone would leave its other processes behind.
func (s *Server) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hangUpLocked()
	if s.process.Running() {
		s.process.Signal(syscall.SIGQUIT)
		testkit.Until(s.t, "PostgreSQL has ended", func() bool { return !s.process.Running() })
	}
	s.process.Kill()
}

// Restart ends the server as a crash would, and starts it again.
func (s *Server) Restart() {
	s.stop()
	s.start()
}

// Exec runs statements as the superuser. One psql serves all calls, so that a write costs
// no process and no login.
func (s *Server) Exec(sql string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.psql == nil {
		if err := s.connectLocked(); err != nil {
			return err
		}
	}
	const done = "-- done --"
	_, err := fmt.Fprintf(s.typed, "%s;\n\\echo '%s'\n", sql, done)
	said := ""
	for s.printed.Scan() {
		if s.printed.Text() == done {
			return nil
		}
		said += s.printed.Text() + "\n"
	}
	s.hangUpLocked() // psql ends at an error
	return errors.Join(fmt.Errorf("%.200s: %s", sql, said), err)
}

func (s *Server) connectLocked() error {
	_, port, _ := net.SplitHostPort(s.Address)
	c := exec.Command(filepath.Join(s.bin, "psql"), "-Xq", "-v", "ON_ERROR_STOP=1", "-h", s.dir, "-p", port, "-U", "postgres")
	c.Env = []string{"PGCLIENTENCODING=UTF8"}
	typed, err := c.StdinPipe()
	if err != nil {
		return err
	}
	printed, err := c.StdoutPipe()
	if err != nil {
		return err
	}
	c.Stderr = c.Stdout
	if err := c.Start(); err != nil {
		return err
	}
	s.psql, s.typed, s.printed = c, typed, bufio.NewScanner(printed)
	return nil
}

func (s *Server) hangUpLocked() {
	if s.psql != nil {
		_ = s.psql.Process.Kill() // it may have ended by itself
		_ = s.psql.Wait()         // the error says that it was killed
		s.psql = nil
	}
}

// Quote returns a text as a literal of SQL.
func Quote(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
