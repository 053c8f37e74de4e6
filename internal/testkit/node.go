package testkit

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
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

	// These are for a node of a [Cluster]. A test may change them before it configures the nodes.
	Name       string
	Peer       string   // where it listens for members and leaves
	Advertised string   // where the other members reach Peer; "": directly
	Parents    []string // the addresses that a leaf dials; nil: the node is a member

	gossip  string   // where memberlist listens
	cluster *Cluster // nil: the node is alone
}

// A Section is a configuration, or a part of one.
type Section = map[string]any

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
	return &Node{Process: NewProcess(t, program, "serve", "--config", NodeConfig), Data: data, Admin: admin}
}

// sections returns what gives the node its name, its disk, its ports and its place in a cluster.
func (n *Node) sections() map[string]Section {
	config := map[string]Section{
		"node":  {"data_dir": "data"},
		"http":  {"listen": n.Data, "drain": "0s"},
		"admin": {"listen": n.Admin, "without_tokens": "open"},
	}
	if n.cluster != nil {
		config["node"]["name"] = n.Name
		n.cluster.connect(n, config)
	}
	return config
}

// Configure writes a configuration in YAML's block style. It adds those of the sections
// node, http and admin that are missing, and in a [Cluster] also gossip or parent.
func (n *Node) Configure(sections string) {
	n.t.Helper()
	own := n.sections()
	for _, name := range slices.Sorted(maps.Keys(own)) {
		if !strings.Contains("\n"+sections, "\n"+name+":") {
			sections = name + ": " + n.encode(own[name]) + "\n" + sections
		}
	}
	n.WriteFile(NodeConfig, sections)
}

// Save writes a configuration as JSON. Unlike [Node.Configure], it also adds the missing keys
// to those sections if the configuration has them.
func (n *Node) Save(config Section) {
	n.t.Helper()
	all := Section{}
	maps.Copy(all, config)
	for name, section := range n.sections() {
		if given, found := config[name]; found {
			maps.Copy(section, given.(Section))
		}
		all[name] = section
	}
	n.WriteFile(NodeConfig, n.encode(all))
}

func (n *Node) encode(s Section) string {
	n.t.Helper()
	text, err := json.Marshal(s)
	if err != nil {
		n.t.Fatal(err)
	}
	return string(text)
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

var servingLine = regexp.MustCompile(`msg=serving .*http=(\S+) admin=(\S+)\s`)

// Serving returns the addresses of the first start in a node's log, if the node has begun to serve.
func Serving(log string) (data, admin string, found bool) {
	if line := servingLine.FindStringSubmatch(log); line != nil {
		return line[1], line[2], true
	}
	return "", "", false
}

// AwaitServing waits until the node listens after its first start, and sets Data and Admin from its
// log. So the configuration may leave the ports to the system.
func (n *Node) AwaitServing() {
	n.t.Helper()
	n.Await("the node serves", func() error {
		data, admin, found := Serving(n.Output())
		if !found {
			return errors.New("no such line in its log")
		}
		n.Data, n.Admin = data, admin
		return nil
	})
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
