//go:build linux

package fleet_test

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgecache/edgecache/internal/testkit"
)

// coreHost is the address of the members. It is in the test's own namespace.
const coreHost = "10.0.0.1"

// A place is a network namespace in which nodes run.
type place struct {
	enter  []string      // the start of a command that runs there; none: the test's own
	host   string        // at which its nodes reach each other
	front  string        // at which the test reaches them without a delay
	public string        // from which the members see them come
	delay  time.Duration // of a packet to or from the members
}

func (p *place) run(t *testing.T, commands ...string) {
	t.Helper()
	for _, command := range commands {
		args := append(p.enter[:len(p.enter):len(p.enter)], strings.Fields(command)...)
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", command, err, out)
		}
	}
}

func newCore(t *testing.T) *place {
	core := &place{host: coreHost, front: coreHost, public: coreHost}
	core.run(t, "ip link set lo up", "ip address add "+coreHost+"/32 dev lo")
	return core
}

// newNamespace returns a place, and the id of the process that keeps it.
func newNamespace(t *testing.T) (*place, string) {
	keeper := testkit.Start(t, "unshare", "--net", "sleep", "infinity")
	pid := strconv.Itoa(keeper.Pid())
	keeper.Await("a new namespace", func() error {
		if name, err := os.ReadFile("/proc/" + pid + "/comm"); err != nil || string(name) != "sleep\n" {
			return fmt.Errorf("the process is %q, %v", name, err)
		}
		return nil
	})
	p := &place{enter: []string{"nsenter", "--target", pid, "--net"}}
	p.run(t, "ip link set lo up")
	return p, pid
}

// newBranch makes a private network whose router translates addresses, and is far from
// the members. All branches have the same private addresses, and the members have no
// route to them.
func newBranch(t *testing.T, core *place, number int, delay time.Duration) *place {
	branch, inside := newNamespace(t)
	router, between := newNamespace(t)
	branch.host, branch.front, branch.public, branch.delay = "192.168.0.2", fmt.Sprintf("172.16.%d.2", number), fmt.Sprintf("10.1.%d.2", number), delay
	front, wide := fmt.Sprint("front", number), fmt.Sprint("wide", number)
	delayPackets(t, openTunnel(t, wide), openTunnel(t, "wan"), delay)
	core.run(t, "ip link set wan netns "+between,
		fmt.Sprintf("ip address add 10.1.%d.1/24 dev %s", number, wide), "ip link set "+wide+" up",
		"ip link add name "+front+" type veth peer name front netns "+inside,
		fmt.Sprintf("ip address add 172.16.%d.1/24 dev %s", number, front), "ip link set "+front+" up")
	router.run(t, "ip link add name lan type veth peer name lan netns "+inside,
		"ip address add 192.168.0.1/24 dev lan", "ip link set lan up",
		"ip address add "+branch.public+"/24 dev wan", "ip link set wan up", "ip route add default dev wan",
		"sysctl -w net.ipv4.ip_forward=1",
		"nft add table ip nat", "nft add chain ip nat out { type nat hook postrouting priority 100 ; }", "nft add rule ip nat out oifname wan masquerade")
	branch.run(t, "ip address add "+branch.host+"/24 dev lan", "ip link set lan up", "ip route add default via 192.168.0.1",
		"ip address add "+branch.front+"/24 dev front", "ip link set front up")
	return branch
}

// openTunnel makes an interface whose packets the test reads and writes.
func openTunnel(t *testing.T, name string) *os.File {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Fatalf("/dev/net/tun: %v", err)
	}
	request, err := unix.NewIfreq(name)
	if err == nil {
		request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	}
	if err != nil {
		t.Fatalf("the interface %s: %v", name, err)
	}
	return os.NewFile(uintptr(fd), name)
}

// delayPackets joins two tunnels until the test ends. It delays packets as netem would,
// which not every kernel has. So the handshakes and acknowledgements of TCP are late too.
func delayPackets(t *testing.T, a, b *os.File, delay time.Duration) {
	type packet struct {
		bytes []byte
		due   time.Time
	}
	var all sync.WaitGroup
	for from, to := range map[*os.File]*os.File{a: b, b: a} {
		line := make(chan packet, 1<<14)
		all.Go(func() {
			defer close(line)
			for {
				bytes := make([]byte, 1500)
				n, err := from.Read(bytes)
				if err != nil {
					return
				}
				line <- packet{bytes[:n], time.Now().Add(delay)}
			}
		})
		all.Go(func() {
			for p := range line {
				<-time.After(time.Until(p.due))
				_, _ = to.Write(p.bytes) // an interface that is down loses it
			}
		})
	}
	t.Cleanup(func() {
		a.Close()
		b.Close()
		all.Wait()
	})
}
