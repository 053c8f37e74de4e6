// Package zookeeper_test runs the adapter against a real ZooKeeper.
package zookeeper_test

import (
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"path"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
	"github.com/edgecache/edgecache/internal/testkit/zookeeper"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
)

const every = 100 * time.Millisecond

type object = map[string]any

// A lab is a server and a host, which the subtests share because both are slow to start.
type lab struct {
	client    zookeeper.Client
	plain     string
	secure    string // the address for TLS, which wants a client certificate
	authority *testkit.Certificate
	host      *plugins.Host
	log       *testkit.Buffer
}

func newLab(t *testing.T) *lab {
	testkit.Integration(t, "ZooKeeper")
	ports := testkit.Ports(t, 2)
	l := &lab{plain: "127.0.0.1:" + ports[0], secure: "127.0.0.1:" + ports[1], authority: testkit.NewAuthority(t, "zookeeper")}
	own, keys := l.authority.Issue(t, "server"), filepath.Join(t.TempDir(), "keys.pem")
	testkit.WriteFile(t, keys, string(own.KeyPEM)+string(own.CertPEM))
	s := zookeeper.New(t, l.plain, "secureClientPortAddress=127.0.0.1", "secureClientPort="+ports[1], "ssl.hostnameVerification=false",
		"serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
		"ssl.keyStore.type=PEM", "ssl.keyStore.location="+keys, "ssl.trustStore.type=PEM", "ssl.trustStore.location="+l.authority.CertFile)
	s.Start()
	l.openHost(t)
	l.open(t, []string{l.plain}, object{}) // keeps the compiled module for the others
	l.client = s.Connect()
	return l
}

func (l *lab) openHost(t *testing.T) {
	var err error
	l.log = &testkit.Buffer{}
	l.host, err = plugins.NewHost(nil, plugins.HostOptions{Dir: filepath.Join(t.TempDir(), "compiled"), Logger: slog.New(slog.NewTextHandler(l.log, nil))})
	must(t, err)
	t.Cleanup(l.host.Close)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// open runs the module as a registry until the test ends.
func (l *lab) open(t testing.TB, servers []string, config object, change ...func(*adapter.Options)) *adapter.Adapter {
	t.Helper()
	o := adapter.Defaults()
	o.Name, o.Plugin, o.Config, o.Poll, o.Timeout = "zk", "builtin:zookeeper", config, every, testkit.Patience
	o.Logger, config["servers"] = slog.New(slog.NewTextHandler(l.log, nil)), servers
	for _, s := range servers {
		o.Allow = append(o.Allow, "tcp://"+path.Base(s))
	}
	for _, c := range change {
		c(&o)
	}
	a, err := l.host.OpenAdapter(o)
	must(t, err)
	t.Cleanup(func() { must(t, a.Close()) })
	return a
}

func curator(address string, port uint16) string {
	text, _ := json.Marshal(object{"address": address, "port": port, "serviceType": "DYNAMIC"}) // of texts and a number
	return string(text)
}

// replace gives a service these instances, in one transaction.
func (l *lab) replace(t testing.TB, folder string, instances []registry.Instance, more ...any) {
	t.Helper()
	var ops []any
	old, _, err := l.client.Children(folder)
	if errors.Is(err, zk.ErrNoNode) {
		ops, err = append(ops, &zk.CreateRequest{Path: folder, Acl: zookeeper.Everybody}), nil
	}
	must(t, err)
	for _, id := range old {
		ops = append(ops, &zk.DeleteRequest{Path: folder + "/" + id, Version: -1})
	}
	for _, in := range instances {
		ops = append(ops, &zk.CreateRequest{Path: folder + "/" + in.ID, Data: []byte(curator(in.Main().Address, in.Main().Port)),
			Acl: zookeeper.Everybody, Flags: zk.FlagEphemeral})
	}
	_, err = l.client.Multi(slices.Concat(ops, more)...)
	must(t, err)
}

// garble puts other bytes before those of the server.
func garble(client, server io.Writer) (toClient, toServer io.Writer) {
	_, _ = io.WriteString(client, "<html>") // the client may have left
	return client, server
}

// truncate ends a connection within the reply after that of sync.
func truncate(client, server io.Writer) (toClient, toServer io.Writer) {
	left := 80
	return relay.WriterFunc(func(p []byte) (int, error) {
		n, err := client.Write(p[:min(left, len(p))])
		if left -= n; left == 0 {
			err = io.ErrShortWrite
		}
		return n, err
	}), server
}
