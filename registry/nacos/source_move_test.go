package nacos_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nameserver"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

func TestLookupsAndWatchesFollowTheHostName(t *testing.T) {
	for transport, above := range map[string]int{"http": 0, "grpc": 1000} {
		t.Run(transport, func(t *testing.T) {
			if transport == "grpc" {
				testkit.Costly(t) // it takes two beats
			}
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
			o.Address, o.Transport = registry.Strings{fmt.Sprintf("http://%s:%d", nameserver.Host, port-above)}, transport
			source, err := nacos.New(o)
			if err != nil {
				t.Fatal(err)
			}
			defer source.Close()
			move.CheckSource(t, source, "web")
		})
	}
}
