package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"strings"
	"syscall"
)

// A Port is one at which the configuration lets a node listen.
type Port struct {
	Key      string // in the configuration
	Address  string // host:port
	TCP, UDP bool
	Apply    string // how to make a running node listen there; "": that is not known
}

// A Holder is a process that listens at a port. Without the right to look at
// other users' processes, PID is 0.
type Holder struct {
	PID  int
	Name string
}

func (h Holder) String() string {
	if h.PID == 0 {
		return "another process (root learns which)"
	}
	return fmt.Sprintf("%s, process %d", h.Name, h.PID)
}

// LookAtPorts finds out whether a node can listen at its ports. If it runs, own
// is the process that holds its admin port.
func LookAtPorts(n *Notes, ports []Port, own *Holder) {
	for _, p := range ports {
		if strings.HasSuffix(p.Address, ":0") { // the system chooses one that is free
			continue
		}
		well := true
		if p.TCP {
			well = p.try(n, "tcp", own)
		}
		if p.UDP && well {
			well = p.try(n, "udp", own)
		}
		if well {
			n.Saw("%s", p.Address)
		}
	}
}

func (p Port) try(n *Notes, network string, own *Holder) (well bool) {
	err := listen(network, p.Address)
	switch {
	case err == nil && own != nil:
		n.Doubt(cmp.Or(p.Apply, "restart the node, if its configuration has changed since it began"), "%s: the node runs, but does not listen at %s (%s)", p.Key, p.Address, network)
	case err == nil:
		return true
	case errors.Is(err, syscall.EADDRINUSE):
		holder := holderOf(network, p.Address, own)
		if own != nil && (holder.PID == own.PID || holder.PID == 0 || own.PID == 0) {
			return true
		}
		n.Wrong(fmt.Sprintf("end that process, or set %s to a free port", p.Key), "%s: %s (%s) is held by %s", p.Key, p.Address, network, holder)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		n.Wrong(fmt.Sprintf("set %s to an address of this machine, or to :PORT for all of them", p.Key), "%s: this machine does not have the address %s", p.Key, p.Address)
	case errors.Is(err, fs.ErrPermission):
		n.Wrong(fmt.Sprintf("set %s to a port above 1023, or give the program CAP_NET_BIND_SERVICE", p.Key), "%s: this user may not listen at %s", p.Key, p.Address)
	default:
		n.Wrong("correct "+p.Key, "%s: %v", p.Key, err)
	}
	return false
}

// listen listens at an address for a moment.
func listen(network, address string) error {
	if network == "udp" {
		c, err := net.ListenPacket(network, address)
		if err != nil {
			return err
		}
		return c.Close()
	}
	l, err := net.Listen(network, address)
	if err != nil {
		return err
	}
	return l.Close()
}

// HolderOf returns the process that listens at a TCP port.
func HolderOf(address string) Holder { return holderOf("tcp", address, nil) }
