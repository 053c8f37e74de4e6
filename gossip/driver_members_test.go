package gossip_test

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/store"
)

// A lateMembersLog holds back one write of the members, once it is armed.
type lateMembersLog struct {
	*store.Store
	armed atomic.Bool
	goOn  chan struct{}
}

func (l *lateMembersLog) SetMembers(members []byte) error {
	if l.armed.Swap(false) {
		<-l.goOn
	}
	return l.Store.SetMembers(members)
}

func TestALateWriteOfTheMembersUndoesNoExpulsion(t *testing.T) {
	t.Parallel()
	all := sealedCluster(t, "edge-1", "edge-2", "edge-3", "edge-4")
	slow, log := all[1], &lateMembersLog{goOn: make(chan struct{})}
	release := sync.OnceFunc(func() { close(log.goOn) })
	defer release()
	slow.stop()
	slow.journal = func(s *store.Store) gossip.Log { log.Store = s; return log }
	slow.start()
	slow.mustSync(true)
	testkit.Eventually(t, "all confirm", func() error { _, err := all[0].invalidate("all"); return err })
	all[0].mustSync(true)
	log.armed.Store(true)
	all[0].expel("edge-4") // This bars the key first, so the members change twice.
	slow.mustCall("edge-4", "expelled")
	release()
	slow.stop()
	for _, m := range all {
		m.stop()
	}
	slow.start()
	slow.mustCall("edge-4", "expelled")
}
