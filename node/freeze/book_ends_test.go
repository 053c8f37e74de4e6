package freeze_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/node/freeze"
	"github.com/edgecache/edgecache/registry"
)

// putTagged is put for a service with a tag.
func (n *node) putTagged(name string, instances int, tag string) {
	n.source.PutRecord(&registry.Record{Key: registry.Key{Name: name}, Instances: instancesOf(instances), Tags: []string{tag}, Wishes: registry.NoWishes})
	time.Sleep(time.Second)
	n.get(name, -1)
}

func TestAPurgeReachesEachFreezeInForce(t *testing.T) {
	for tag, want := range map[string][2]string{"lower": {"3 frozen", "0"}, "upper": {"7 frozen", "7 frozen"}} {
		t.Run(tag, func(t *testing.T) {
			withAndWithoutRules(t, func(_ *testing.T, n *node, l *leaf, _ time.Time) {
				n.putTagged("web", 7, "lower")
				n.freeze(registry.FreezeRequest{})
				n.putTagged("web", 3, "upper")
				time.Sleep(time.Minute)
				n.freeze(registry.FreezeRequest{FreezeScope: only("web"), At: time.Now(), For: time.Minute})
				n.source.Remove("web")
				n.purge(registry.Selector{Tag: tag})
				restarted := n.crashed()
				l.moveTo(restarted)
				for _, want := range want {
					for _, n := range []*node{n, restarted, l.node} {
						n.want("web", -1, want)
					}
					time.Sleep(time.Minute)
				}
			})
		})
	}
}

func TestAPurgeInAnotherSpellingOutlastsARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		foldCase := func(can *registry.Capabilities) { can.FoldCase = true }
		n := startWith(t, vfs.NewCrashableMem(), false, freeze.Options{}, foldCase)
		n.put("web", 3)
		n.put("db", 3)
		n.freeze(registry.FreezeRequest{})
		n.purge(only("WEB").Selector())
		n = startWith(t, n.disk.CrashClone(vfs.CrashCloneCfg{}), false, freeze.Options{}, foldCase)
		n.want("web", -1, "0")
		n.want("DB", -1, "3 frozen")
	})
}
