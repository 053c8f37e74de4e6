// Package kafkatest has brokers for tests and measurements.
package kafkatest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/edgecache/edgecache/registry/registrytest"
)

// mostBytes is the largest batch that the brokers accept.
const mostBytes = 100_000_000

// startLimit is how long a real broker may take to start. Alone it takes 5 s.
const startLimit = 2 * time.Minute

// A Broker speaks Kafka's protocol on the loopback.
type Broker struct {
	Address string
	Kill    func()       // ends it at once; it keeps its data
	Start   func() error // starts it again after Kill
}

// InMemory starts a broker within this process. It keeps its data in a directory.
func InMemory(dir string, options ...kfake.Opt) (*Broker, error) {
	ports, err := registrytest.FreePorts(1)
	if err != nil {
		return nil, err
	}
	port, err := strconv.Atoi(ports[0])
	if err != nil {
		return nil, err
	}
	options = append(options, kfake.NumBrokers(1), kfake.Ports(port), kfake.DataDir(dir),
		kfake.BrokerConfigs(map[string]string{"message.max.bytes": strconv.Itoa(mostBytes)}))
	var cluster *kfake.Cluster
	b := &Broker{Address: "127.0.0.1:" + ports[0]}
	b.Start = func() (err error) {
		cluster, err = kfake.NewCluster(options...)
		return err
	}
	b.Kill = func() { cluster.Close() }
	return b, b.Start()
}

// Real starts a real broker. jars is where scripts/install/kafka has put its
// program, and dir is for its data. prefix may be a command that starts others,
// such as taskset.
func Real(jars, dir string, prefix ...string) (*Broker, error) {
	ports, err := registrytest.FreePorts(2)
	if err != nil {
		return nil, err
	}
	settings := filepath.Join(dir, "server.properties")
	if err := os.WriteFile(settings, fmt.Appendf(nil, `process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:%s,CONTROLLER://127.0.0.1:%s
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:%[2]s
log.dirs=%s
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
message.max.bytes=%d
`, ports[0], ports[1], filepath.Join(dir, "data"), mostBytes), 0o600); err != nil {
		return nil, err
	}
	java := func(args ...string) *exec.Cmd {
		all := slices.Concat(prefix, []string{"java", "-Xms128m", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", filepath.Join(jars, "*")}, args)
		return exec.Command(all[0], all[1:]...)
	}
	// The cluster needs an id of 16 bytes in base64.
	if said, err := java("kafka.tools.StorageTool", "format", "-t", "ZWRnZWNhY2hlLXRlc3QtMQ", "-c", settings).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%w: %s", err, said)
	}
	p := &process{log: filepath.Join(dir, "output.log")}
	b := &Broker{Address: "127.0.0.1:" + ports[0], Kill: p.kill, Start: func() error { return p.start(java("kafka.Kafka", settings)) }}
	return b, b.Start()
}

// A process is a real broker.
type process struct {
	log     string    // path
	running *exec.Cmd // nil: it was killed
}

// start starts the process, and waits until it serves.
func (p *process) start(command *exec.Cmd) error {
	log, err := os.Create(p.log)
	if err != nil {
		return err
	}
	defer log.Close()
	command.Stdout, command.Stderr = log, log
	if err := command.Start(); err != nil {
		return err
	}
	p.running = command
	for end := time.Now().Add(startLimit); ; time.Sleep(50 * time.Millisecond) {
		text, err := os.ReadFile(p.log)
		if err != nil || strings.Contains(string(text), "Kafka Server started") {
			return err
		}
		if time.Now().After(end) {
			p.kill()
			return errors.New("Kafka does not start: " + string(text[max(0, len(text)-3000):]))
		}
	}
}

func (p *process) kill() {
	if p.running != nil {
		_ = p.running.Process.Kill()
		_ = p.running.Wait() // returns an error, because the process was killed
		p.running = nil
	}
}
