//go:build linux

package fleet_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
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
	pid    string        // of a process in it; "": it is the test's own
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
	p := &place{enter: []string{"nsenter", "--target", pid, "--net"}, pid: pid}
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
	newLine(t, openTunnel(t, wide), openTunnel(t, "wan"), 0, delay)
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

// newFarPlace makes a network that is joined to the members' by one line, without a router.
func newFarPlace(t *testing.T, core *place, bitsPerSecond int, delay time.Duration) (*place, *line) {
	far, pid := newNamespace(t)
	far.host, far.front = "10.2.0.2", "127.0.0.1"
	l := newLine(t, openTunnel(t, "wide"), openTunnel(t, "wan"), bitsPerSecond, delay)
	core.run(t, "ip link set wan netns "+pid, "ip address add 10.2.0.1/24 dev wide", "ip link set wide up")
	far.run(t, "ip address add "+far.host+"/24 dev wan", "ip link set wan up", "ip route add default dev wan")
	return far, l
}

// dial connects from inside the place, so the connection does not cross its line.
func (p *place) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if p.pid != "" {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		home, err := os.Open("/proc/thread-self/ns/net")
		if err != nil {
			return nil, err
		}
		defer home.Close()
		there, err := os.Open("/proc/" + p.pid + "/ns/net")
		if err != nil {
			return nil, err
		}
		defer there.Close()
		if err := unix.Setns(int(there.Fd()), unix.CLONE_NEWNET); err != nil {
			return nil, err
		}
		defer func() {
			if err := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); err != nil {
				panic(err) // other goroutines would run in the wrong network
			}
		}()
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

func (p *place) client() *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: p.dial, DisableKeepAlives: true}, Timeout: testkit.Patience}
}
