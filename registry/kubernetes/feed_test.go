package kubernetes_test

import (
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/kubernetes/kubernetestest"
)

func TestAListOfManyPagesSurvivesThatTheAPIForgetsItsPlace(t *testing.T) {
	t.Parallel()
	for _, forget := range []int{0, 2} {
		t.Run(fmt.Sprintf("every %d pages", forget), func(t *testing.T) {
			api := start(t)
			const count = 1700 // four pages
			for i := range count {
				api.Put(kubernetestest.Slices, "shop", fmt.Sprintf("s%04d", i), slice(fmt.Sprintf("web-%d", i), 80, "10.0.0.1"))
			}
			api.ForgetEvery(forget)
			o := options(api)
			o.Window = 0 // a busy machine may need long for so much
			v := view(t, open(t, o))
			v.lacks("shop/none") // and all others were shown
			v.mu.Lock()
			defer v.mu.Unlock()
			if len(v.shown) != count || len(v.errs) > 0 {
				t.Errorf("%d services, %d expected; %v", len(v.shown), count, v.errs)
			}
		})
	}
}

func TestAWatchGoesOnFromWhereItWas(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	api := start(t)
	api.Put(kubernetestest.Slices, "shop", "a", slice("web", 80, "10.0.0.1"))
	v := view(t, open(t, options(api)))
	v.has("shop/web", "10.0.0.1:80")
	for _, fault := range []kubernetestest.Fault{kubernetestest.Refuse, kubernetestest.Garble, kubernetestest.Hang} {
		api.Break(fault)
		api.Put(kubernetestest.Slices, "shop", "a", slice("web", 80+int(fault), "10.0.0.1"))
		if fault == kubernetestest.Hang { // the connection stays, and nothing comes over it
			testkit.Until(t, "end of the silent watch", func() bool { return v.last() != nil })
			fails(t, v.last())
		}
		api.Break(kubernetestest.None)
		v.has("shop/web", fmt.Sprintf("10.0.0.1:%d", 80+int(fault)))
	}
}

// After a restore, a watch from the last version would be accepted and stay
// silent until the store has come as far again.
func TestAStoreThatWentBackIsListedAgain(t *testing.T) {
	t.Parallel()
	api := start(t)
	api.Put(kubernetestest.Slices, "shop", "a", slice("web", 80, "10.0.0.1"))
	api.Put(kubernetestest.Slices, "shop", "b", slice("new", 80, "10.0.0.1"))
	v := view(t, open(t, options(api)))
	v.has("shop/new", "10.0.0.1:80")
	api.Restore(kubernetestest.Slices, "shop", map[string]object{"a": slice("web", 79, "10.0.0.1")})
	v.has("shop/web", "10.0.0.1:79")
	v.lacks("shop/new")
}

func TestAClusterThatLostEverythingIsNotBelieved(t *testing.T) {
	t.Parallel()
	api := start(t)
	api.Put(kubernetestest.Services, "default", "kubernetes", object{})
	api.Put(kubernetestest.Slices, "shop", "a", slice("web", 80, "10.0.0.1"))
	v := view(t, open(t, options(api)))
	v.has("shop/web", "10.0.0.1:80")
	api.Restore(kubernetestest.Services, "", nil)
	testkit.Until(t, "the reason", func() bool { return v.last() != nil })
	fails(t, v.last(), "lists no Service any more")
	v.has("shop/web", "10.0.0.1:80")
}

func TestEachFailureOfTheAPIIsToldClearly(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		failure kubernetestest.Error
		want    []string
	}{
		{kubernetestest.Error{Status: 401, Message: "Unauthorized"}, []string{"Unauthorized", "the credentials from the configuration are not valid"}},
		{kubernetestest.Error{Status: 403, Message: `User "x" cannot list resource "endpointslices"`}, []string{`User "x" cannot list`, "a role with list and watch expected"}},
		{kubernetestest.Error{Status: 404, Message: "not found"}, []string{"has no discovery.k8s.io/v1", "1.21"}},
		{kubernetestest.Error{Status: 429, Message: "Too many requests, please try again later.", RetryAfter: 1}, []string{"Too many requests"}},
		{kubernetestest.Error{Status: 500, Message: "etcdserver: leader changed"}, []string{"etcdserver: leader changed"}},
		{kubernetestest.Error{Status: 504, Message: "etcdserver: request timed out"}, []string{"etcdserver: request timed out"}},
	} {
		t.Run(fmt.Sprint(row.failure.Status), func(t *testing.T) {
			t.Parallel()
			api := start(t)
			api.Put(kubernetestest.Slices, "shop", "a", slice("web", 80, "10.0.0.1"))
			s := open(t, options(api))
			v := view(t, s)
			v.has("shop/web", "10.0.0.1:80")
			api.Fail(kubernetestest.Slices, "", row.failure)
			testkit.Until(t, "the end of the watch", func() bool { return v.last() != nil })
			fails(t, v.last(), row.want...)
			_, err := lookup(t, s, "shop/none")
			fails(t, err, row.want...)
			v.has("shop/web", "10.0.0.1:80") // nothing is lost meanwhile
			api.Fail(kubernetestest.Slices, "", kubernetestest.Error{})
			api.Put(kubernetestest.Slices, "shop", "a", slice("web", 81, "10.0.0.1"))
			v.has("shop/web", "10.0.0.1:81")
		})
	}
}
