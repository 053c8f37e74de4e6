package clientlimit_test

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/http/internal/clientlimit"
)

var addr = netip.MustParseAddr

func TestAClientIsAnAddressOrAnIPv6Network(t *testing.T) {
	table := clientlimit.NewTable(0)
	first := table.Connect(addr("2001:db8::1"), 1)
	for _, row := range []struct {
		from     string
		admitted bool
	}{{"2001:db8::2", false}, {"2001:db8:0:1::1", true}, {"192.0.2.1", true}, {"192.0.2.2", true}, {"192.0.2.1", false}} {
		if got := table.Connect(addr(row.from), 1) != nil; got != row.admitted {
			t.Errorf("%s is admitted: %t, want %t", row.from, got, row.admitted)
		}
	}
	table.Disconnect(first)
	if table.Connect(addr("2001:db8::2"), 1) == nil {
		t.Error("a connection that has ended still counts")
	}
}

func TestADebtOutlastsConnectionsAndSweeps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table, from := clientlimit.NewTable(10), addr("192.0.2.1")
		client := table.Connect(from, 0)
		client.Charge(35)
		table.Disconnect(client)
		time.Sleep(2 * time.Second)
		table.Sweep(time.Now())
		if table.Get(from).Allow() {
			t.Error("a request is allowed 2 s after 35, at 10 a second")
		}
		time.Sleep(time.Second)
		if !table.Get(from).Allow() {
			t.Error("a request is refused 3 s after 35, at 10 a second")
		}
		table.Sweep(time.Now().Add(time.Minute))
		if table.Get(from) == client {
			t.Error("an idle client is still remembered")
		}
	})
}

func TestANewRateHoldsForKnownClients(t *testing.T) {
	table := clientlimit.NewTable(1)
	client := table.Connect(addr("192.0.2.1"), 0)
	client.Charge(1000)
	table.SetRate(0)
	if !client.Allow() {
		t.Error("a request is refused without a limit")
	}
}

func TestAKnownClientHasAWholeSecondOfANewRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := clientlimit.NewTable(0)
		client := table.Connect(addr("192.0.2.1"), 0)
		client.Allow()
		allowed := 0
		for range 20 {
			if table.SetRate(10); client.Allow() {
				allowed++
			}
		}
		if allowed != 10 {
			t.Errorf("%d requests are allowed at once, want 10", allowed)
		}
	})
}
