package nats_test

import (
	"strconv"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nameserver"
	"github.com/edgecache/edgecache/internal/testkit/relay"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed/nats/natstest"
)

func TestAFeedFollowsTheHostNameWithoutLosingAMessage(t *testing.T) {
	s := natstest.Open(t, "")
	s.Stream(users())
	move := nameserver.StartMove(t, s.URL(), s.URL())
	o := options(s)
	o.Address = registry.Strings{"nats://" + move.Address}
	l := listen(t, o)
	l.hears("lost")
	move.Now()
	want := []string{"lost"}
	testkit.Until(t, "the feed has moved", func() bool {
		moved := move.New.Carried() > 0
		want = append(want, strconv.Itoa(len(want)))
		s.Say("users."+want[len(want)-1], "")
		return moved
	})
	l.hears(want...)
	move.Old.Set(relay.Dead)
	s.Say("users.last", "")
	l.hears(append(want, "last")...)
	l.stop()
	if len(l.errs) != 1 { // the end of its context
		t.Errorf("errors: %q", l.errs)
	}
}
