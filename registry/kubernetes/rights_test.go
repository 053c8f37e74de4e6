package kubernetes_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/kubernetes/kubernetestest"
)

var forbidden = kubernetestest.Error{Status: 403, Message: "forbidden for this user"}

func TestServicesThatCannotBeReadAreDoneWithout(t *testing.T) {
	t.Parallel()
	api := start(t)
	api.Put(kubernetestest.Services, "shop", "name-only", object{"spec": object{"type": "ExternalName", "externalName": "db.example.com"}})
	api.Put(kubernetestest.Slices, "shop", "a", managed(slice("web", 80, "10.0.0.1")))
	api.Fail(kubernetestest.Services, "", forbidden)
	s := open(t, options(api))
	ctx, stop := context.WithCancel(t.Context())
	var following sync.WaitGroup
	defer following.Wait()
	defer stop()
	listed := make(chan []string, 100)
	following.Go(func() {
		for ctx.Err() == nil { // it begins again once it knows what it may read
			_ = s.WatchList(ctx, func(names []string) { listed <- names })
		}
	})
	testkit.Until(t, "the name in the list", func() bool {
		select {
		case names := <-listed:
			return slices.Equal(names, []string{"shop/web"})
		default:
			return false
		}
	})
	view(t, s).has("shop/web", "10.0.0.1:80")
	if names, err := s.List(t.Context()); err != nil || !slices.Equal(names, []string{"shop/web"}) {
		t.Errorf("got %q, %v", names, err)
	}
	if err := s.Restricted(); err == nil || !strings.Contains(err.Error(), "forbidden for this user") {
		t.Errorf("what is missing: %v", err)
	}
}

// A pod often has a role for its own namespace only.
func TestARoleForOneNamespaceIsEnough(t *testing.T) {
	t.Parallel()
	api := start(t)
	api.Put(kubernetestest.Slices, "shop", "a", slice("web", 80, "10.0.0.1"))
	api.Put(kubernetestest.Slices, "other", "a", slice("web", 80, "10.0.0.2"))
	for _, namespace := range []string{"shop", "other"} {
		api.Fail(kubernetestest.Slices, namespace, forbidden)
		api.Fail(kubernetestest.Services, namespace, forbidden)
	}
	api.Fail(kubernetestest.Slices, "", forbidden)
	api.Fail(kubernetestest.Services, "", forbidden)
	path := filepath.Join(t.TempDir(), "config")
	text := "{current-context: c, contexts: [{name: c, context: {cluster: c, namespace: shop}}], clusters: [{name: c, cluster: {server: '" + api.Address() + "'}}]}"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	o := options(api)
	o.Address, o.Kubeconfig = nil, registry.Strings{path}
	s := open(t, o)
	if _, err := s.List(t.Context()); err == nil {
		t.Error("nothing can be read, and there is a list")
	}
	api.Allow("shop")
	v := view(t, s)
	v.has("shop/web", "10.0.0.1:80")
	if err := s.Restricted(); err == nil || !strings.Contains(err.Error(), "only the namespace shop is read") {
		t.Errorf("what is missing: %v", err)
	}
	_, err := lookup(t, s, "other/web")
	if up, ok := errors.AsType[*registry.UpstreamError](err); !ok && !errors.Is(err, registry.ErrNotFound) || ok && !up.NameOnly {
		t.Errorf("got %v; an error about this service alone expected", err)
	}
}

func TestOnlyTheChosenServicesAreRead(t *testing.T) {
	t.Parallel()
	api := start(t)
	for _, namespace := range []string{"a", "b", "c"} {
		api.Put(kubernetestest.Slices, namespace, "s", slice("web", 80, "10.0.0.1"))
	}
	o := options(api)
	o.Namespaces = registry.Strings{"a", "b"}
	s := open(t, o)
	if names, err := s.List(t.Context()); err != nil || !slices.Equal(names, []string{"a/web", "b/web"}) {
		t.Errorf("got %q, %v", names, err)
	}
	if _, err := lookup(t, s, "c/web"); !errors.Is(err, registry.ErrNotFound) || !s.Excludes("c/web") || s.Excludes("a/web") {
		t.Errorf("got %v, want ErrNotFound", err)
	}
	labelled := slice("api", 80, "10.0.0.1")
	labelled["metadata"].(map[string]any)["labels"] = map[string]string{"kubernetes.io/service-name": "api", "tier": "front"}
	api.Put(kubernetestest.Slices, "a", "t", labelled)
	o.Selector = "tier=front"
	s = open(t, o)
	if names, err := s.List(t.Context()); err != nil || !slices.Equal(names, []string{"a/api"}) {
		t.Errorf("got %q, %v", names, err)
	}
	for name, want := range map[string]bool{"a/api": true, "a/web": false} {
		if _, err := lookup(t, s, name); (err == nil) != want || err != nil && !errors.Is(err, registry.ErrNotFound) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
