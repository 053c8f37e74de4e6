package adapter_test

import (
	"io"
	"net"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nameserver"
	"github.com/edgecache/edgecache/plugins"
)

func TestAKeptSocketFollowsTheHostName(t *testing.T) {
	says := func(name string) string {
		return listen(t, "tcp", "127.0.0.1:0", func(conn net.Conn) {
			for asked := make([]byte, 1); ; _, _ = io.WriteString(conn, name) {
				if _, err := conn.Read(asked); err != nil {
					return
				}
			}
		}).url
	}
	move := nameserver.StartMove(t, says("old"), says("new"))
	url := "tcp://" + move.Address
	a := openEcho(t, wiredOptions(url+" 127.0.0.0/8"), plugins.HostOptions{})
	reads(t, a, "old", "k "+url, "w ?", "r 0")
	move.Now()
	testkit.Until(t, "the new server answers", func() bool {
		got, err := obey(t.Context(), a, "k "+url, "w ?", "r 0")
		if err != nil {
			t.Fatal(err)
		}
		return got == "new"
	})
}
