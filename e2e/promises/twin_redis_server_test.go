//go:build linux

package promises_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// errNil is Redis's answer for a key that does not exist, or a condition that is not met.
var errNil = errors.New("nil")

// askRedis sends a command on a connection of its own, as a client does that connects
// again after each failure. The answer must be no list.
func askRedis(address string, limit time.Duration, command ...string) (string, error) {
	c, err := net.DialTimeout("tcp", address, limit)
	if err != nil {
		return "", err
	}
	defer c.Close()
	request := fmt.Appendf(nil, "*%d\r\n", len(command))
	for _, part := range command {
		request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(part), part)
	}
	_ = c.SetDeadline(time.Now().Add(limit)) // the connection is open
	if _, err := c.Write(request); err != nil {
		return "", err
	}
	in := bufio.NewReader(c)
	line, err := in.ReadString('\n')
	if err != nil {
		return "", err
	}
	switch rest := strings.TrimSpace(line[1:]); {
	case line[0] == '-':
		return "", errors.New(rest)
	case line[0] != '$':
		return rest, nil
	case rest == "-1":
		return "", errNil
	default:
		size, _ := strconv.Atoi(rest) // Redis sends digits
		content := make([]byte, size)
		_, err := io.ReadFull(in, content)
		return string(content), err
	}
}

// A twinRedis is a Redis behind one address, which stays when another server takes over.
type twinRedis struct {
	run     *twinRun
	front   *relay.Relay
	master  *testkit.Process
	address string // of the master
}

func startTwinRedis(r *twinRun) *twinRedis {
	s := &twinRedis{run: r}
	s.startServer()
	s.front = relay.Start(r.t, r.address(), s.address)
	return s
}

func (s *twinRedis) startServer(args ...string) {
	s.address = s.run.address()
	_, port, _ := net.SplitHostPort(s.address)
	args = append(args, "--bind", "127.0.0.1", "--port", port, "--save", "", "--repl-diskless-sync-delay", "0")
	s.master = testkit.Start(s.run.t, s.run.newest("redis", "redis-server"), args...)
	s.awaitInfo("loading:0")
}

func (s *twinRedis) awaitInfo(part string) {
	s.master.Await("Redis says "+part, func() error {
		info, err := askRedis(s.address, testkit.Patience, "INFO")
		if err == nil && !strings.Contains(info, "\n"+part) {
			err = errors.New("it does not")
		}
		return err
	})
}

// tell sends a command of the operator.
func (s *twinRedis) tell(address string, command ...string) {
	_, err := askRedis(address, testkit.Patience, command...)
	s.run.must(err)
}

// crash kills the server when all its data is on disk.
func (s *twinRedis) crash() {
	s.tell(s.address, "SAVE")
	s.master.Kill()
}

func (s *twinRedis) restart() {
	s.master.Start()
	s.awaitInfo("loading:0")
}

func (s *twinRedis) follow(replica, master string) {
	host, port, _ := net.SplitHostPort(master)
	s.tell(replica, "REPLICAOF", host, port)
}

// demote makes the server a replica of a master that does not exist.
func (s *twinRedis) demote() { s.follow(s.address, s.run.address()) }

// failOver hands over to a new server. The old one becomes its replica, and keeps its connections.
func (s *twinRedis) failOver() {
	old := s.address
	s.tell(old, "REPLICAOF", "NO", "ONE") // a replica without a master gives its data to nobody
	s.startServer()
	s.follow(s.address, old)
	s.awaitInfo("master_link_status:up")
	s.tell(s.address, "REPLICAOF", "NO", "ONE")
	s.follow(old, s.address)
	s.front.Redirect(s.address)
}
