package link_test

import (
	"context"
	"net"
	"testing"
)

func TestAReloadTakesEffectAlthoughTheLeafIsJustConnecting(t *testing.T) {
	t.Parallel()
	old, next := openParent(t, "old"), openParent(t, "next")
	l := newLeaf(t, "shop", dialing(old.Addr()))
	l.DialWith(func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == old.Addr() {
			l.SetOptions(dialing(next.Addr()))
		} else if l.Connects() == 0 { // the search from before the reload wins
			<-ctx.Done()
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	})
	l.Open()
	l.awaitParent(t, "next")
}
