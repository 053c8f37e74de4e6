package link_test

import (
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nameserver"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

func TestALeafFollowsTheHostNameOfItsParent(t *testing.T) {
	testkit.Costly(t)
	old, next := openParent(t, "old"), openParent(t, "new")
	move := nameserver.StartMove(t, old.Addr(), next.Addr())
	o := dialing(move.Address)
	o.Insecure = true
	l := openLeaf(t, "leaf", o)
	l.awaitParent(t, "old")
	move.Now()
	l.awaitParent(t, "new")
	move.Fail()
	move.New.Set(relay.Dead)
	move.New.Set(relay.Open)
	testkit.Until(t, "it connects again while DNS fails", func() bool { return l.Connects() == 3 })
}
