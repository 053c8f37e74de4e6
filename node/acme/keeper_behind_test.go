package acme

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAMemberIsBehindForAsLongAsAnotherHasTheCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		down, n := newLedger(t), &network{}
		down.down = true
		k := n.join(t, down, 0)
		if keep(k, shop); k.IsBehind() {
			t.Error("a reload that adds a domain puts the member behind")
		}
		pass(time.Minute)
		n.join(t, newLedger(t), 1, shop)
		if pass(5 * time.Minute); !k.IsBehind() {
			t.Error("it is not behind a member that has got the certificate since")
		}
		n.connect(1, nil)
		if pass(2 * compareEvery); k.IsBehind() {
			t.Error("it is behind a member that is down, so no challenge would reach it")
		}
	})
}

func TestMembersThatEachLackACertificateAreNotAllBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const blog = "blog.example"
		l, n := newLedger(t), &network{}
		members := []*Keeper{n.join(t, l, 0, shop), n.join(t, l, 1, blog), n.join(t, l, 2)}
		pass(time.Minute)
		l.set(func() { l.down = true })
		for _, k := range members {
			keep(k, shop, blog)
		}
		pass(time.Minute)
		for i, want := range []bool{false, false, true} {
			if got := members[i].IsBehind(); got != want {
				t.Errorf("member %d is behind: %t", i, got)
			}
		}
	})
}

func TestAnExpiredCertificateCountsAsNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, n, s := newLedger(t), &network{}, setupIn(t.TempDir())
		expired := l.start(t, s, shop)
		synctest.Wait()
		expired.Close()
		pass(91 * day)
		l.set(func() { l.down = true })
		s.Cluster = member{n, 0}
		if expired = l.start(t, s, shop); !expired.IsBehind() {
			t.Error("a member that starts is not behind before it has asked the others")
		}
		n.connect(0, expired.Answer)
		empty := n.join(t, l, 1, shop)
		if pass(time.Minute); expired.IsBehind() || empty.IsBehind() {
			t.Error("a member is behind although none has a valid certificate")
		}
		n.join(t, newLedger(t), 2, shop)
		if pass(time.Minute); !expired.IsBehind() {
			t.Error("it is not behind a member with a valid certificate")
		}
	})
}
