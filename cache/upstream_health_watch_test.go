package cache_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry/registrytest"
)

// Consul, for example, lists nothing for a token that has lost its rights. The
// node must report that the registry is degraded before anybody looks up a
// name.
func TestAWatchThatBreaksIsToldAtOnceUntilItRunsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		c := open(t, nil, watched("r", f))
		synctest.Wait()
		if _, degraded := c.Ready(); len(degraded) != 0 || c.Registries()[0].State != "up" {
			t.Fatalf("sound, and %q, %+v", degraded, c.Registries()[0])
		}
		f.SetError(errors.New("a token with service:read expected"))
		synctest.Wait()
		ready, degraded := c.Ready()
		if s := c.Registries()[0]; !ready || s.State != "degraded" || !strings.Contains(s.LastError, "service:read") ||
			len(degraded) != 1 || !strings.Contains(degraded[0].Text, "registry r: a token with service:read") {
			t.Errorf("ready %v, degraded %q, %+v", ready, degraded, s)
		}
		f.SetError(nil)
		time.Sleep(5 * time.Second) // long enough for two rechecks
		if _, degraded := c.Ready(); len(degraded) != 0 || c.Registries()[0].State != "up" {
			t.Errorf("mended, and %q, %+v", degraded, c.Registries()[0])
		}
	})
}
