package client_test

import (
	"errors"
	"testing"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestNearDoesNotFallBackOnWhatTheRegistryForbids(t *testing.T) {
	t.Parallel()
	f, w := registrytest.NewFake("users"), registry.NoWishes
	w.NoStore = true
	f.PutRecord(&registry.Record{Key: registry.Key{Name: "a"}, Document: []byte(`{"Name":"a"}`), MediaType: "application/json", Wishes: w})
	node := startNode(t, "127.0.0.1:0", f, nil)
	n := openNear[user](t, node.addr, client.NearOptions{})
	if u, _, err := n.Get(t.Context(), "a"); err != nil || u.Name != "a" {
		t.Fatal(u, err)
	}
	f.SetError(errors.New("down"))
	if u, fresh, err := n.Get(t.Context(), "a"); err == nil {
		t.Errorf("got %+v %+v, want an error", u, fresh)
	}
}
