package httpjson_test

import (
	"testing"

	"github.com/edgecache/edgecache/internal/testkit/nameserver"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/httpjson"
)

func TestLookupsAndWatchesFollowTheHostName(t *testing.T) {
	serve := func(instance string) string {
		s := newServer(t)
		t.Cleanup(s.stop)
		s.list = nativeList
		s.put("web", nameserver.Instance(instance))
		return s.url()
	}
	move := nameserver.StartMove(t, serve(nameserver.OldInstance), serve(nameserver.NewInstance))
	source, err := httpjson.New(httpjson.Options{Name: "reg", Address: registry.Strings{"http://" + move.Address}, List: "/list", Poll: testPoll})
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()
	move.CheckSource(t, source, "web")
}
