package nacos_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nameserver"
	"github.com/edgecache/edgecache/internal/testkit/relay"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

// startMove returns a source whose host name can move between two servers.
func startMove(t *testing.T, transport string) (*nameserver.Move, *nacos.Source) {
	above := map[string]int{"http": 0, "grpc": 1000}[transport]
	var o nacos.Options
	serve := func(instance string) string {
		var s *nacostest.Server
		s, o = start(t, nacostest.Options{Major: 3})
		t.Cleanup(s.Close)
		s.Put(nacostest.Service{Group: group, Name: "web"}, hosts([]registry.Instance{nameserver.Instance(instance)})...)
		port, _ := strconv.Atoi(strings.TrimPrefix(s.Address(), "http://127.0.0.1:"))
		return fmt.Sprint("127.0.0.1:", port+above)
	}
	move := nameserver.StartMove(t, serve(nameserver.OldInstance), serve(nameserver.NewInstance))
	port, _ := strconv.Atoi(strings.TrimPrefix(move.Address, nameserver.Host+":"))
	o.Address = registry.Strings{fmt.Sprintf("http://%s:%d", nameserver.Host, port-above)}
	o.Transport, o.Timeout = transport, deadline
	return move, open(t, o)
}

func TestLookupsAndWatchesFollowTheHostName(t *testing.T) {
	t.Run("http", func(t *testing.T) {
		move, source := startMove(t, "http")
		move.CheckSource(t, source, "web")
	})
	t.Run("grpc", func(t *testing.T) {
		testkit.Costly(t) // it takes two beats
		move, source := startMove(t, "grpc")
		move.CheckSource(t, source, "web")
		testkit.Until(t, "the old connection ends", func() bool { return move.Old.Connections() == 0 })
	})
}

func TestALookupUnderWayOutlastsAMove(t *testing.T) {
	// On a busy machine, the old server may count as silent before it may answer.
	testkit.Eventually(t, "the old server answers", func() error {
		move, source := startMove(t, "grpc")
		return move.Drain(t, nameserver.ReadService(source, "web"))
	})
}

func TestALookupLeavesAnOldServerThatIsSilent(t *testing.T) {
	testkit.Costly(t)
	move, source := startMove(t, "grpc")
	read := nameserver.ReadService(source, "web")
	if got, err := read(t.Context()); got != nameserver.OldInstance {
		t.Fatal(got, err)
	}
	move.Old.Set(relay.Hung)
	move.Now()
	if got, err := read(t.Context()); got != nameserver.NewInstance {
		t.Error(got, err)
	}
}
