package nacos_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nacosclient"
	"github.com/edgecache/edgecache/internal/testkit/relay"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

// A faceLab has a node between the Java client and the real Nacos.
type faceLab struct {
	*realGroup
	jvm    *nacosclient.JVM
	listen string
	config string
	relays []*relay.Relay
	node   *testkit.Node
}

const faceToken = "token-of-the-app"

func newFaceLab(t *testing.T) *faceLab {
	l := &faceLab{realGroup: newGroup(t)}
	var ports [2]int
	for i := range ports {
		var err error
		if ports[i], err = testkit.FreePortWith(1000); err != nil {
			t.Fatal(err)
		}
	}
	for _, offset := range []int{0, 1000} {
		l.relays = append(l.relays, relay.Start(t, fmt.Sprint("127.0.0.1:", ports[0]+offset), fmt.Sprint("127.0.0.1:", l.server.Port+offset)))
	}
	l.listen = fmt.Sprint("127.0.0.1:", ports[1])
	l.config = fmt.Sprintf(`
node: {data_dir: %q}
store: {min_free: 0%%}
cache: {recheck: {min: 100ms, max: 300ms}, empty: {grace: 1s}}
http: {listen: "127.0.0.1:0", drain: 0s, tokens: [{name: app, sha256: "%x", scopes: [read, write]}]}
admin: {listen: "127.0.0.1:0"}
nacos: {listen: %q, proxy: "on", keep_configs: true}
registries: [{name: nacos, type: nacos, address: %q, group: "*", transport: grpc, username: %s, password: %s}]`,
		filepath.Join(t.TempDir(), "data"), sha256.Sum256([]byte(faceToken)), l.listen, l.relays[0].Address, reader, readerPassword)
	return l
}

func (l *faceLab) startNode() { l.node = serve(l.t, l.config) }

// serve runs the program until the test ends.
func serve(t testing.TB, config string, args ...string) *testkit.Node {
	t.Helper()
	n := testkit.NewNode(t, testkit.Program(t), "", "")
	n.WriteFile(testkit.NodeConfig, config)
	n.Args = append(n.Args, args...)
	n.Start()
	n.AwaitServing()
	return n
}

func (l *faceLab) as(user, password string) nacosclient.Properties {
	return nacosclient.Properties{"serverAddr": l.listen, "username": user, "password": faceToken + ":" + password, "redoDelayTime": "200"}
}

// outage makes Nacos unreachable until end is called.
func (l *faceLab) outage() (end func()) {
	set := func(state relay.State) {
		for _, r := range l.relays {
			r.Set(state)
		}
	}
	set(relay.Dead)
	return func() { set(relay.Open) }
}

// hasPorts waits until read gives instances with these ports.
func (l *faceLab) hasPorts(what string, read func(into any) error, want ...int) {
	l.t.Helper()
	testkit.Eventually(l.t, what, func() error {
		var instances []struct{ Port int }
		err := read(&instances)
		var got []int
		for _, in := range instances {
			got = append(got, in.Port)
		}
		if slices.Sort(got); err == nil && !slices.Equal(got, want) {
			err = fmt.Errorf("the ports are %v, want %v", got, want)
		}
		return err
	})
}

func (l *faceLab) inNacos(into any) error {
	c, err := nacostest.Dial(l.t.Context(), fmt.Sprint("127.0.0.1:", l.server.Port), l.server.Token, nil)
	if err != nil {
		return err
	}
	defer c.Close()
	body, err := c.Ask("ServiceQueryRequest", map[string]string{"namespace": "public", "groupName": l.name, "serviceName": "orders"})
	if err != nil {
		return err
	}
	var said struct{ ServiceInfo struct{ Hosts any } }
	said.ServiceInfo.Hosts = into
	return json.Unmarshal(body, &said)
}

// calls repeats a call until it succeeds, because the client gives up after 3 s.
func (l *faceLab) calls(c *nacosclient.Client, result any, method string, args ...any) {
	l.t.Helper()
	testkit.Eventually(l.t, method, func() error { return c.Call(result, method, args...) })
}

// publishes publishes a configuration, and waits until the client's listener has it.
func (l *faceLab) publishes(config *nacosclient.Client, heard nacosclient.Listener, text string) {
	l.t.Helper()
	testkit.Until(l.t, "the configuration is published", func() (done bool) {
		return config.Call(&done, "publishConfig", "app.yaml", l.name, text) == nil && done
	})
	testkit.Until(l.t, "the listener has "+text, func() bool {
		var got string
		return config.Heard(&got, heard) == nil && got == text
	})
}

func TestTheJavaClientUsesANodeInPlaceOfNacos(t *testing.T) {
	l := newFaceLab(t)
	l.jvm = nacosclient.Start(t, nacosclient.Newest)
	l.startNode()
	admin, heard := l.as(administrator, administratorPassword), nacosclient.Listener{Name: "a"}
	provider, consumer, config := l.jvm.Naming(t, admin), l.jvm.Naming(t, l.as(reader, readerPassword)), l.jvm.Config(t, admin)
	pushed := func(into any) error { return consumer.Heard(into, heard) }
	l.calls(consumer, nil, "subscribe", "orders", l.name, heard)
	l.calls(config, nil, "addListener", "app.yaml", l.name, heard)
	l.calls(provider, nil, "registerInstance", "orders", l.name,
		map[string]any{"ip": "127.0.0.2", "port": 80, "weight": 2.5, "clusterName": "HZ", "metadata": map[string]string{"owner": "shop"}})
	l.hasPorts("the push", pushed, 80)
	l.hasPorts("the registration", l.inNacos, 80)
	l.publishes(config, heard, "one")
	l.answersLikeNacos(consumer)

	t.Log("Nacos refuses a write of the reader, whatever the node's token may do")
	refused := l.jvm.Naming(t, l.as(reader, readerPassword))
	testkit.Until(t, "the refusal", func() bool {
		return strings.HasSuffix(fmt.Sprint(refused.Call(nil, "registerInstance", "orders", l.name, "127.0.0.2", 99)), "(code 403)")
	})
	refused.Close()

	t.Log("a client that starts during an outage, and after a restart of the node, logs in and reads")
	end := l.outage()
	l.node.Terminate()
	l.startNode()
	late := l.jvm.Naming(t, l.as(reader, readerPassword))
	l.hasPorts("the answer from disk", func(into any) error { return late.Call(into, "getAllInstances", "orders", l.name) }, 80)
	l.hasPorts("what the subscriber kept", pushed, 80)
	end()
	l.hasPorts("the registration after the restart", l.inNacos, 80)

	l.publishes(config, heard, "two")
	l.put("orders", "127.0.0.3:81")
	l.hasPorts("the push after the outage", pushed, 80, 81)

	t.Log("an instance ends with its client")
	l.jvm.Kill()
	l.hasPorts("the end of the instance", l.inNacos, 81)
}

func (l *faceLab) answersLikeNacos(through *nacosclient.Client) {
	direct := l.jvm.Naming(l.t, nacosclient.Properties{"serverAddr": fmt.Sprint("127.0.0.1:", l.server.Port), "username": reader, "password": readerPassword})
	defer direct.Close()
	for _, call := range [][]any{
		{"getAllInstances", "orders", l.name, false}, {"getAllInstances", "nobody", l.name, false}, {"selectInstances", "orders", l.name, []string{"HZ"}, true, false},
		{"selectInstances", "orders", l.name, []string{"SH"}, true, false}, {"getServicesOfServer", 1, 10, l.name}, {"getServerStatus"},
	} {
		var want any
		l.calls(direct, &want, call[0].(string), call[1:]...)
		testkit.Eventually(l.t, fmt.Sprint(call), func() error {
			var got any
			if err := through.Call(&got, call[0].(string), call[1:]...); err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
				return fmt.Errorf("the node says %v, %v, and Nacos %v", got, err, want)
			}
			return nil
		})
	}
}
