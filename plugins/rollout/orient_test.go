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

func TestAMemberThatRefusesWhileUnsyncedLearnsWhatItHasMissedBeforeItAnswers(t *testing.T) {
	inCluster(t, func(c *cluster, a, _, d *node) {
		d.kill()
		d.strict = true
		d.start()
		c.pass(time.Second / 2)
		d.lags("")
		c.set(func() { d.down, d.compiles = true, time.Minute })
		c.pass(time.Second)
		a.roll("v1", ask{}, "done")
		c.set(func() { d.down = false })
		d.lags("which version is deployed")
		c.pass(time.Second / 10)
		d.lags("the deployed version yet")
		c.pass(time.Minute)
		d.lags("")
	})
}
