package rollout_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
)

func TestANodeThatWasAwayCatchesUpOnceItMay(t *testing.T) {
	inCluster(t, func(c *cluster, a, _, d *node) {
		a.roll("v1", ask{}, "done")
		d.kill()
		a.roll("long", ask{}, "done")
		a.kill()
		c.set(func() { d.refuses = "long" })
		d.start()
		c.pass(100 * time.Second)
		c.run("long v1")
		if lines := fault.Texts(d.member.Faults()); len(lines) != 1 || !strings.HasSuffix(lines[0], "not granted") {
			t.Errorf("degraded: %v", lines)
		}
		if v := d.member.Versions(c.t.Context()); len(v) != 3 || v[0].Error != "no connection" || v[1].Runs != "long" || v[2].Error != "not granted" || v[2].Sequence != 2 {
			t.Errorf("versions: %+v", v)
		}
		c.set(func() { d.refuses = "" })
		d.member.Retry()
		c.pass(time.Second)
		c.run("long long")
		if lines := fault.Texts(d.member.Faults()); len(lines) > 0 {
			t.Errorf("degraded: %v", lines)
		}
	})
}

func TestADamagedCopyIsNotTaken(t *testing.T) {
	inCluster(t, func(c *cluster, a, _, d *node) {
		d.kill()
		a.roll("v1", ask{}, "done")
		if err := os.WriteFile(a.Plugins()[0].Module, []byte("damaged"), 0o600); err != nil {
			t.Fatal(err)
		}
		d.start()
		c.pass(time.Second)
		c.run("damaged v1 v1")
	})
}
