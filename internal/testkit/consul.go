package testkit

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"testing"
)

// A Consul is a real Consul agent on the loopback. It keeps its ports when it is
// started again.
type Consul struct {
	*Process
	HTTP, Serf, DNS string // host and port of its API, of its LAN gossip and of its DNS server
	Token           string // with which Start asks an agent that has ACLs
}

// StartConsul runs a Consul in development mode: it is a server too, its node is
// called "real", and it forgets its catalog when it ends.
func StartConsul(t testing.TB, args ...string) *Consul {
	t.Helper()
	c := NewConsul(t, append([]string{"-dev", "-node", "real"}, args...)...)
	c.Start()
	return c
}

// NewConsul returns an agent with these arguments that has not been started.
func NewConsul(t testing.TB, args ...string) *Consul {
	t.Helper()
	path, ports := Installed(t, "consul", "usr/bin/consul"), Ports(t, 5)
	p := NewProcess(t, path, append([]string{"agent", "-bind", "127.0.0.1", "-http-port", ports[0], "-serf-lan-port", ports[1],
		"-dns-port", ports[2], "-server-port", ports[3], "-serf-wan-port", ports[4], "-grpc-port", "-1",
		"-hcl", "disable_update_check = true"}, args...)...)
	return &Consul{Process: p, HTTP: "127.0.0.1:" + ports[0], Serf: "127.0.0.1:" + ports[1], DNS: "127.0.0.1:" + ports[2]}
}

// URL returns the address of the agent's API.
func (c *Consul) URL() string { return "http://" + c.HTTP }

// Start starts the agent, and waits until a server has registered itself. Before
// that, the catalog would still change without a test's doing.
func (c *Consul) Start() {
	c.t.Helper()
	c.Process.Start()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: Patience}
	c.Await("Consul is up", func() error {
		res, err := client.Get(c.URL() + "/v1/health/service/consul?token=" + c.Token)
		if err != nil {
			return err
		}
		defer res.Body.Close()
		body, err := io.ReadAll(res.Body)
		if err == nil && !bytes.Contains(body, []byte("serfHealth")) {
			err = fmt.Errorf("no server is registered: %s %s", res.Status, body)
		}
		return err
	})
}
