package rollout_test

import (
	"testing"
	"time"
)

func TestAMemberThatIsCutOffGoesOnWithWhatItHas(t *testing.T) {
	inCluster(t, func(c *cluster, a, b, d *node) {
		a.roll("v1", ask{}, "done")
		for _, n := range []*node{a, b, d} {
			n.kill()
		}
		d.start()
		c.pass(4 * time.Second)
		d.lags("which version is deployed")
		if told := d.member.ForLeaves(); told != nil {
			t.Errorf("it tells its leaves %s", told)
		}
		c.pass(2 * time.Second)
		d.lags("")
		c.run("v1")
	})
}

func TestAMajorityIsEnoughForAMemberThatStarts(t *testing.T) {
	inCluster(t, func(c *cluster, a, _, d *node) {
		a.kill()
		d.kill()
		d.start()
		c.pass(0)
		d.lags("")
	})
}

func TestANewMemberWaitsUntilItCouldHaveEnteredACluster(t *testing.T) {
	inCluster(t, func(c *cluster, _, _, d *node) {
		d.kill()
		c.set(func() { d.alone = true })
		d.start()
		c.pass(readyAfter - time.Second)
		d.lags("which version is deployed")
		c.pass(2 * time.Second)
		d.lags("")
	})
}
