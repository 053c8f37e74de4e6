package testkit_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestFreePortsAreFreeAndDiffer(t *testing.T) {
	next, err := testkit.FreePorts(1)
	if err != nil {
		t.Fatal(err)
	}
	first, err := strconv.Atoi(next[0])
	if err != nil {
		t.Fatal(err)
	}
	taken := strconv.Itoa(first + 1)
	if l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", taken)); err == nil {
		defer l.Close()
	}
	ports, err := testkit.FreePorts(50)
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{next[0]: true, taken: true}
	for _, port := range ports {
		if seen[port] {
			t.Errorf("port %s was returned before, or is taken", port)
		}
		seen[port] = true
		if n, err := strconv.Atoi(port); err != nil || n < 1024 || n >= 32768 {
			t.Errorf("port %s: one between 1024 and 32768 expected", port)
		}
		for _, network := range []string{"tcp", "udp"} {
			if err := listens(network, net.JoinHostPort("127.0.0.1", port)); err != nil {
				t.Error(err)
			}
		}
	}
}

func listens(network, address string) error {
	if network == "udp" {
		p, err := net.ListenPacket(network, address)
		if err != nil {
			return err
		}
		return p.Close()
	}
	l, err := net.Listen(network, address)
	if err != nil {
		return err
	}
	return l.Close()
}

// The child is this test again. Two processes that chose their ports without
// regard to each other would share some of these.
func TestAnotherProcessGetsOtherPorts(t *testing.T) {
	const count, variable = 3000, "EDGECACHE_TEST_PRINT_PORTS"
	ours := testkit.Ports(t, count)
	if os.Getenv(variable) != "" {
		fmt.Println(strings.Join(ours, " "))
		return
	}
	child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), variable+"=1")
	out, err := child.Output()
	theirs := strings.Fields(string(out))
	if err != nil || len(theirs) < count {
		t.Fatalf("%v: %s", err, out)
	}
	for _, port := range theirs {
		if slices.Contains(ours, port) {
			t.Fatalf("both have port %s", port)
		}
	}
}

func TestPortsAtADistanceAreClaimedToo(t *testing.T) {
	seen := map[int]bool{}
	for range 20 {
		port, err := testkit.FreePortWith(1000, 1001)
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range []int{port, port + 1000, port + 1001} {
			first := p - (p-10_000)%128
			if seen[p] || testkit.Unused(first) == nil {
				t.Errorf("port %d was returned before, or another process could claim its block at %d", p, first)
			}
			seen[p] = true
		}
	}
}
