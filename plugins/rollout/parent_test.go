package rollout_test

import (
	"path/filepath"
	"testing"
	"time"
)

func TestALeafMayFetchOnlyTheConfirmedVersionOfAFilter(t *testing.T) {
	inCluster(t, func(c *cluster, a, _, _ *node) {
		running := func() string { return filepath.Base(filepath.Dir(a.Plugins()[0].Module)) }
		gets := func(file string, want bool) {
			t.Helper()
			f, err := a.member.OpenForLeaf(c.t.Context(), file)
			if err == nil {
				f.Close()
			}
			if (err == nil) != want {
				t.Errorf("%s: %v", file, err)
			}
		}
		c.pass(time.Second) // until the members have heard each other
		a.roll("v1", ask{}, "done")
		earlier := running()
		a.roll("v2", ask{}, "done")
		confirmed := running()
		a.mustBegin("v3", ask{Observe: time.Hour})
		gets(confirmed+"/module.wasm", true)
		for _, file := range []string{earlier + "/module.wasm", running() + "/module.wasm", confirmed + "/../state.json", "/module.wasm", "state.json"} {
			gets(file, false)
		}
		c.set(func() { a.adapter = true })
		a.member.Retry()
		gets(confirmed+"/module.wasm", false)
		if told := string(a.member.ForLeaves()); told != `{"filters":{}}` {
			t.Errorf("of an adapter, leaves are told %s", told)
		}
	})
}

func TestAMemberFetchesForItsLeavesWhatItDoesNotRun(t *testing.T) {
	withLeaf(t, func(c *cluster, a, b *node, l *leaf) {
		c.set(func() { b.unmanaged = true })
		a.roll("v1", ask{}, "done")
		l.hear(b)
		l.says("follows v1 1")
		c.run("v1 file")
	})
}
