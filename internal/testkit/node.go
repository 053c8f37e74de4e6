package testkit

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// NodeConfig is the file in a node's directory that has its configuration.
const NodeConfig = "edgecache.yaml"

// A Node is a process of edgecache. It keeps its ports and its data when it is started again.
type Node struct {
	*Process
	Data, Admin string // host and port
}

// StartNode runs a node with these sections, see [Node.Configure], and waits until it is ready.
func StartNode(t testing.TB, program, sections string) *Node {
	t.Helper()
	n := NewNode(t, program, Address(t), Address(t))
	n.Configure(sections)
	n.Start()
	n.AwaitReady()
	return n
}

// NewNode returns a node that has no configuration, and has not been started.
func NewNode(t testing.TB, program, data, admin string) *Node {
	t.Helper()
	return &Node{NewProcess(t, program, "serve", "--config", NodeConfig), data, admin}
}

// Configure writes a configuration in YAML's block style. It adds those of the sections
// node, http and admin that are missing.
func (n *Node) Configure(sections string) {
	n.t.Helper()
	for _, line := range []string{"node: {data_dir: data}", fmt.Sprintf("http: {listen: %q, drain: 0s}", n.Data), fmt.Sprintf("admin: {listen: %q, without_tokens: open}", n.Admin)} {
		if key, _, _ := strings.Cut(line, " "); !strings.Contains("\n"+sections, "\n"+key) {
			sections = line + "\n" + sections
		}
	}
	n.WriteFile(NodeConfig, sections)
}

// WriteFile replaces a file in the node's directory.
func (n *Node) WriteFile(name, text string) {
	n.t.Helper()
	WriteFile(n.t, filepath.Join(n.Dir, name), text)
}

// SetClock puts the wall clock of a program from [BuildJumpingNode] forward, from the next start on.
func (n *Node) SetClock(ahead time.Duration) {
	n.t.Helper()
	n.WriteFile(WallOffset, fmt.Sprint(int(ahead.Seconds())))
}

// AwaitReady waits until the node wants traffic.
func (n *Node) AwaitReady() {
	n.t.Helper()
	n.AwaitOK("http://" + n.Data + "/readyz")
}

// Metric returns the value of a series, which is written with its labels as the node writes it.
func (n *Node) Metric(series string) (float64, error) {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: Patience}
	res, err := client.Get("http://" + n.Admin + "/metrics")
	if err != nil {
		return 0, err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		return 0, err
	}
	_, rest, found := strings.Cut(string(text), "\n"+series+" ")
	if !found {
		return 0, fmt.Errorf("the metrics lack %s", series)
	}
	value, _, _ := strings.Cut(rest, "\n")
	return strconv.ParseFloat(value, 64)
}

// AwaitMetric waits until a series has this value.
func (n *Node) AwaitMetric(series string, want float64) {
	n.t.Helper()
	n.Await(fmt.Sprint(series, " is ", want), func() error {
		got, err := n.Metric(series)
		if err == nil && got == want {
			return nil
		}
		time.Sleep(250 * time.Millisecond) // each scrape costs the node some time
		return cmp.Or(err, fmt.Errorf("it is %v", got))
	})
}

// Restart kills the node as a crash would, and waits until it is ready again.
func (n *Node) Restart() {
	n.t.Helper()
	n.Kill()
	n.Start()
	n.AwaitReady()
}
