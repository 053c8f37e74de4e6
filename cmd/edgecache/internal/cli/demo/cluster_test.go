package demo

import (
	"net"
	"strings"
	"testing"
)

func TestTheDemoMovesOffATakenPort(t *testing.T) {
	taken, err := net.Listen("tcp", anyPort)
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	var out strings.Builder
	address := taken.Addr().String()
	got, err := freeAddress(&out, address)
	if err != nil || got == address || !strings.HasPrefix(out.String(), address+" is taken") {
		t.Errorf("freeAddress = %s, %v, says %q", got, err, &out)
	}
}
