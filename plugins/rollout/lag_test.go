package rollout_test

import (
	"testing"
	"time"
)

func TestAMemberLagsFromItsStartUntilItRunsWhatItHasMissed(t *testing.T) {
	inCluster(t, func(c *cluster, a, b, d *node) {
		d.kill()
		a.roll("v1", ask{}, "done")
		c.set(func() { a.slow, b.slow, d.compiles = true, true, 10*time.Second })
		d.start()
		d.lags("which version is deployed")
		c.pass(9 * time.Second)
		d.lags("the deployed version yet")
		c.pass(2 * time.Second)
		c.run("v1 v1 v1")
		d.lags("")
	})
}

func TestAMemberThatCannotRunTheVersionLagsUntilTheRollback(t *testing.T) {
	inCluster(t, func(c *cluster, a, _, d *node) {
		d.kill()
		a.roll("v1", ask{}, "done")
		c.set(func() { d.refuses = "v1" })
		d.start()
		c.pass(time.Second)
		d.lags("and has failed")
		a.roll("", ask{}, "done")
		d.lags("")
	})
}

func TestNoMemberLagsWhileARolloutIsConfirmedOrUndone(t *testing.T) {
	inCluster(t, func(c *cluster, a, _, _ *node) {
		c.pass(time.Second)
		c.set(func() { c.lagged = nil })
		a.roll("v1", ask{}, "done")
		a.mustBegin("v2", ask{Observe: time.Hour})
		c.pass(time.Minute)
		c.run("v2 v1 v1")
		a.roll("", ask{}, "undone")
		a.roll("", ask{ToFile: true}, "done")
		c.set(func() {
			if len(c.lagged) > 0 {
				t.Errorf("these have lagged: %v", c.lagged)
			}
		})
	})
}

func TestAnAdapterThatIsBehindDoesNotLag(t *testing.T) {
	inCluster(t, func(c *cluster, a, _, d *node) {
		d.kill()
		a.roll("v1", ask{}, "done")
		c.set(func() { d.adapter, d.refuses = true, "v1" })
		d.start()
		d.lags("")
		c.pass(time.Second)
		d.lags("")
	})
}
