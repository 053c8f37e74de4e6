package kubernetes_test

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/kubernetes/kubernetestest"
)

func TestASelectorChoosesServicesWhateverTheLabelsOfTheirSlices(t *testing.T) {
	t.Parallel()
	api := start(t)
	team := func(name string) object {
		return object{"metadata": map[string]any{"labels": map[string]string{"team": name}}}
	}
	for _, name := range []string{"a", "b"} {
		api.Put(kubernetestest.Services, "shop", name, team(name))
		api.Put(kubernetestest.Slices, "shop", name, slice(name, 80, "10.0.0.1"))
	}
	o := options(api)
	o.Selector = "team=a"
	direct := open(t, o)
	if rec, err := lookup(t, direct, "shop/a"); err != nil || addresses(rec) != "10.0.0.1:80" {
		t.Errorf("got %v, %v", rec, err)
	}
	if _, err := lookup(t, direct, "shop/b"); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("a Service of another team: %v", err)
	}
	v := view(t, open(t, o))
	v.has("shop/a", "10.0.0.1:80")
	v.lacks("shop/b")
	api.Put(kubernetestest.Slices, "shop", "a", slice("a", 81, "10.0.0.1"))
	v.has("shop/a", "10.0.0.1:81")
	api.Put(kubernetestest.Services, "shop", "b", team("a"))
	v.has("shop/b", "10.0.0.1:80")
	api.Delete(kubernetestest.Services, "shop", "a")
	v.lacks("shop/a")
}

// The window of the watches is far away, so only the pings can notice the silence.
func TestASilentServerIsReportedAndTheNextAddressTakesOver(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	first, second := start(t), start(t)
	first.Put(kubernetestest.Slices, "shop", "a", slice("web", 80, "10.0.0.1"))
	second.Put(kubernetestest.Slices, "shop", "a", slice("web", 80, "10.0.0.1"))
	o := options(first)
	o.Address, o.Window = append(o.Address, second.Address()), 10*deadline
	v := view(t, open(t, o))
	v.has("shop/web", "10.0.0.1:80")
	first.Break(kubernetestest.Hang)
	defer first.Break(kubernetestest.None)
	second.Put(kubernetestest.Slices, "shop", "a", slice("web", 81, "10.0.0.1"))
	testkit.Until(t, "the report", func() bool { return v.last() != nil })
	fails(t, v.last(), "does not answer")
	v.has("shop/web", "10.0.0.1:81")
}

func TestAWatchOutlastsAStallAndMissesNoDeletion(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	api := start(t)
	o := options(api)
	o.Window = 10 * deadline
	testkit.Until(t, "the same watch reports the deletion", func() (deleted bool) { // a busy machine may make the stall too long
		api.Put(kubernetestest.Slices, "shop", "a", slice("web", 80, "10.0.0.1"))
		ctx, cancel := context.WithTimeout(t.Context(), deadline)
		defer cancel()
		defer api.Break(kubernetestest.None)
		_ = open(t, o).Watch(ctx, registry.Revision{}, nil, func(ev registry.Event) {
			switch ev.Kind {
			case registry.EventSynced:
				api.Break(kubernetestest.Hang)
				api.Delete(kubernetestest.Slices, "shop", "a")
			case registry.EventUnreadable:
				api.Break(kubernetestest.None)
			case registry.EventDelete:
				deleted = true
				cancel()
			}
		})
		return deleted
	})
}

func TestTheCopyOfAFailedWatchProvesNothing(t *testing.T) {
	t.Parallel()
	api := start(t)
	api.Put(kubernetestest.Slices, "shop", "a", slice("web", 80, "10.0.0.1"))
	s := open(t, options(api))
	v := view(t, s)
	v.has("shop/web", "10.0.0.1:80")
	api.Break(kubernetestest.Refuse)
	testkit.Until(t, "the end of the watch", func() bool { return v.last() != nil })
	ctx, _ := registry.Aging(t.Context())
	have, err := s.Lookup(ctx, "shop/web", nil)
	if err != nil {
		t.Fatal(err)
	}
	_, err = s.Lookup(ctx, "shop/web", have)
	fails(t, err)
	_, err = s.Lookup(ctx, "shop/new", nil)
	fails(t, err)
}

// Each change confirms the whole copy, of which the failing feed's part may be old.
func TestNoChangeIsShownWhileAnotherFeedFails(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	api := start(t)
	api.Put(kubernetestest.Slices, "shop", "a", slice("web", 80, "10.0.0.1"))
	o := options(api)
	o.Window = 3 * time.Second
	v := view(t, open(t, o))
	v.has("shop/web", "10.0.0.1:80")
	api.Fail(kubernetestest.Services, "", kubernetestest.Error{Status: http.StatusInternalServerError})
	api.Forget()
	asked := api.Asked(kubernetestest.Services)
	testkit.Until(t, "a try after a failed one", func() bool { return api.Asked(kubernetestest.Services) >= asked+2 })
	api.Put(kubernetestest.Slices, "shop", "a", slice("web", 81, "10.0.0.1"))
	testkit.Until(t, "the end of the watch", func() bool { return v.last() != nil })
	v.has("shop/web", "10.0.0.1:80")
	api.Fail(kubernetestest.Services, "", kubernetestest.Error{})
	v.has("shop/web", "10.0.0.1:81")
}

func TestAChangeThatANewListFindsIsDatedFromTheStartOfThatList(t *testing.T) {
	t.Parallel()
	api := start(t)
	api.Put(kubernetestest.Slices, "shop", "a", slice("web", 80, "10.0.0.1"))
	s := open(t, options(api))
	ctx, cancel := context.WithCancel(t.Context())
	ctx, meter := registry.MeterAge(ctx)
	dates := make(chan time.Time, 2)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() {
		for ctx.Err() == nil { // on a busy machine, the outage may end the watch
			_ = s.Watch(ctx, registry.Revision{}, []string{"shop/web"}, func(ev registry.Event) {
				switch e := meter.Of(ev); {
				case len(dates) == cap(dates):
				case ev.Kind == registry.EventSynced, ev.Record != nil && addresses(ev.Record) == "10.0.0.1:81":
					dates <- e.Asked
				}
			})
		}
	})
	<-dates
	api.Break(kubernetestest.Refuse)
	api.Put(kubernetestest.Slices, "shop", "a", slice("web", 81, "10.0.0.1"))
	api.Forget()
	api.Break(kubernetestest.None)
	if date := <-dates; date.IsZero() {
		t.Error("the change counts as confirmed at the end of the list")
	}
}
