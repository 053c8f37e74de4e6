// Package zookeeper runs a real ZooKeeper for tests, and writes to it with a client
// that is not the adapter's.
package zookeeper

import (
	"errors"
	"io"
	"log"
	"net"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/edgecache/edgecache/internal/testkit"
)

// Everybody is the ACL of a node that is open.
var Everybody = zk.WorldACL(zk.PermAll)

// A Server is one process of ZooKeeper.
type Server struct {
	*testkit.Process
	Address string

	t testing.TB
}

// New returns a server that will listen at an address, with more lines for its
// configuration. Its data is in the folder data of its directory.
func New(t testing.TB, address string, lines ...string) *Server {
	t.Helper()
	jars := testkit.Installed(t, "zookeeper")
	java, err := exec.LookPath("java")
	if err != nil {
		testkit.Missing(t, "no real ZooKeeper: no Java is installed (Debian package default-jre-headless)")
	}
	p := testkit.NewProcess(t, java, "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-cp", filepath.Join(jars, "*"),
		"-Dzookeeper.jmx.log4j.disable=true", "org.apache.zookeeper.server.quorum.QuorumPeerMain", "zoo.cfg")
	host, port, _ := net.SplitHostPort(address) // the server refuses a wrong one
	lines = append(lines, "dataDir="+filepath.Join(p.Dir, "data"), "clientPortAddress="+host, "clientPort="+port, "maxClientCnxns=0",
		"admin.enableServer=false", "forceSync=no", "preAllocSize=1024")
	testkit.WriteFile(t, filepath.Join(p.Dir, "zoo.cfg"), strings.Join(lines, "\n"))
	return &Server{Process: p, Address: address, t: t}
}

// Wipe kills the server and removes its data.
func (s *Server) Wipe() {
	s.Kill()
	if err := os.RemoveAll(filepath.Join(s.Dir, "data")); err != nil {
		s.t.Fatal(err)
	}
}

// A Client has a session with one server.
type Client struct{ *zk.Conn }

// Connect waits until the server serves. The session ends with the test.
func (s *Server) Connect() Client {
	s.t.Helper()
	s.Await("ZooKeeper serves", func() error {
		c, err := net.DialTimeout("tcp", s.Address, testkit.Patience)
		if err != nil {
			return err
		}
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(time.Second)) // a server that is starting may never answer
		_, _ = io.WriteString(c, "srvr")               // the answer tells
		if said, _ := io.ReadAll(c); !strings.Contains(string(said), "Mode: ") {
			return errors.New("it says: " + string(said))
		}
		return nil
	})
	c, _, err := zk.Connect([]string{s.Address}, testkit.Patience, zk.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(c.Close)
	s.Await("ZooKeeper gives a session", func() error { _, err := c.Sync("/"); return err })
	return Client{c}
}

// Put writes a node, and makes its parents if they are missing.
func (c Client) Put(node, data string) error {
	_, err := c.Set(node, []byte(data), -1)
	if !errors.Is(err, zk.ErrNoNode) {
		return err
	}
	if _, err = c.Create(node, []byte(data), 0, Everybody); errors.Is(err, zk.ErrNoNode) {
		if err = c.Put(path.Dir(node), ""); err == nil {
			return c.Put(node, data)
		}
	}
	return err
}
