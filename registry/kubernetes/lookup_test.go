package kubernetes_test

import (
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/kubernetes/kubernetestest"
)

func TestAnOldCopyAnswersInAnOutageButNotAgainstARefusal(t *testing.T) {
	testkit.Costly(t) // the copy must age
	t.Parallel()
	api := start(t)
	api.Put(kubernetestest.Slices, "shop", "a", slice("web", 80, "10.0.0.1"))
	s := open(t, options(api))
	v := view(t, s)
	v.has("shop/web", "10.0.0.1:80")
	answers := func(status int) bool {
		api.Fail(kubernetestest.Slices, "", kubernetestest.Error{Status: status})
		ctx, _ := registry.MeterAge(t.Context())
		_, err := s.Lookup(ctx, "shop/web", nil)
		return err == nil
	}
	testkit.Until(t, "the refusal counts", func() bool { return !answers(http.StatusForbidden) })
	if !answers(http.StatusServiceUnavailable) {
		t.Error("the copy does not answer in an outage")
	}
}
