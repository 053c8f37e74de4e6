package cache_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestTheLastAbsenceLastsAsLongAsARecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		f.Caps = registry.Capabilities{}
		c := open(t, func(o *cache.Options) { o.StaleIfError = time.Hour }, cache.Registry{Name: "r", Type: "fake", Source: f})
		asked(c, "web")
		asked(c, "absent")
		f.SetError(errors.New("down"))
		for _, want := range []bool{true, false} {
			time.Sleep(40 * time.Minute)
			for _, name := range []string{"web", "absent", "unseen"} {
				asked(c, name)
				if age, known := c.LastAbsence(registry.Key{Registry: "r", Name: name}); known != (want && name == "absent") || known && age < 40*time.Minute {
					t.Errorf("%s: %t after %s", name, known, age)
				}
			}
		}
	})
}
