//go:build linux

package doctor

import (
	"maps"
	"net"
	"os"
	"strings"
	"testing"
)

func TestTheConnectionsBehindTheListenersAreLeftUnread(t *testing.T) {
	table := strings.NewReader("sl local_address rem_address st\n" +
		"0: 0100007F:0050 00000000:0000 0A 0:0 0:0 0 0 0 11\n" +
		"1: 0100007F:0051 00000000:0000 0A 0:0 0:0 0 0 0 12\n" +
		"2: 0200007F:0050 00000000:0000 0A 0:0 0:0 0 0 0 13\n" +
		strings.Repeat("3: 0100007F:0050 0100007F:9000 01 0:0 0:0 0 0 0 14\n", 1000))
	sockets := map[string]bool{}
	addListeners(sockets, table, "tcp", &net.TCPAddr{Port: 80})
	if want := map[string]bool{"socket:[11]": true, "socket:[13]": true}; !maps.Equal(sockets, want) {
		t.Errorf("got %v, want %v", sockets, want)
	}
	if table.Len() == 0 {
		t.Error("the whole table was read")
	}
}

func TestWhoListensAtAnotherAddressHoldsNothing(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.77:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	self := Holder{PID: os.Getpid()}
	for host, want := range map[string]bool{"127.0.0.77": true, "": true, "0.0.0.0": true, "127.0.0.78": false, "::1": false} {
		if got := holderOf("tcp", net.JoinHostPort(host, port), &self); (got.PID == self.PID) != want {
			t.Errorf("%q is held by %v", host, got)
		}
	}
}
