package setup

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// DefaultPort is the data port. The other ports of a node follow it.
const DefaultPort = 7400

// These are the distances of a node's ports from its data port.
const (
	dataPort = iota
	adminPort
	peerPort
	gossipPort
)

// A host is a machine, as the other nodes and the clients reach it.
type host struct {
	address string     // a name in lower case, or an IP address without brackets
	ip      netip.Addr // invalid for a name
	port    int        // the data port
}

var hostName = regexp.MustCompile(`^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)*[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

func parseHost(text string, port int) (host, error) {
	bare := text
	if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") {
		bare = text[1 : len(text)-1]
	}
	if ip, err := netip.ParseAddr(bare); err == nil {
		if ip = ip.Unmap(); ip.IsUnspecified() || ip.IsMulticast() || ip.Zone() != "" {
			return host{}, fmt.Errorf("%q: an address at which other nodes reach the host expected", text)
		}
		return host{ip.String(), ip, port}, nil
	}
	if _, _, err := net.SplitHostPort(text); err == nil && !strings.Contains(text, "/") {
		return host{}, fmt.Errorf("%q: a host without a port expected; --port sets the ports", text)
	}
	name := strings.TrimSuffix(strings.ToLower(text), ".")
	last := name[strings.LastIndexByte(name, '.')+1:]
	if !hostName.MatchString(name) || len(name) > 253 || strings.Trim(last, "0123456789") == "" {
		return host{}, fmt.Errorf("%q: a host name or an IP address expected, such as edge-1.example.com or 10.0.0.1", text)
	}
	return host{address: name, port: port}, nil
}

// parseHosts returns all mistakes at once.
func parseHosts(texts []string, port int) (hosts []host, err error) {
	seen := map[string]string{}
	for _, text := range texts {
		h, bad := parseHost(text, port)
		if bad != nil {
			err = errors.Join(err, bad)
			continue
		}
		if other, twice := seen[h.name()]; twice {
			err = errors.Join(err, fmt.Errorf("%q and %q would both be the node %s; name each host once", other, text, h.name()))
		} else if h.name() == OperatorFolder {
			err = errors.Join(err, fmt.Errorf("%q is the name of your own folder; give the host's full name or its address", text))
		}
		seen[h.name()], hosts = text, append(hosts, h)
	}
	return hosts, err
}

// name returns the name of the host's node, and of its folder.
func (h host) name() string {
	name := strings.ReplaceAll(h.address, ":", "-")
	if name[0] == '-' { // commands would take it for a flag
		name = "0" + name
	}
	return strings.TrimSuffix(name[:min(len(name), 63)], ".")
}

func (h host) isLoopback() bool { return h.ip.IsLoopback() || h.address == "localhost" }

// at returns where others reach one of the host's ports.
func (h host) at(distance int) string {
	return net.JoinHostPort(h.address, strconv.Itoa(h.port+distance))
}

// listen returns where the host listens at one of its ports. That is on all
// interfaces, because behind NAT none has the host's address. Hosts on the
// loopback share a machine, so each keeps to its own address.
func (h host) listen(distance int) string {
	if h.isLoopback() {
		return h.at(distance)
	}
	return ":" + strconv.Itoa(h.port+distance)
}

// keepToAddress gives the host's address to the keys `listen` that have one of these values. It
// edits the text, so that the operator's comments stay.
func (h host) keepToAddress(config []byte, listens []string) []byte {
	for _, listen := range listens {
		if _, port, err := net.SplitHostPort(listen); err == nil {
			key := regexp.MustCompile(`(\blisten["']?:\s*)["']?` + regexp.QuoteMeta(listen) + `\b["']?`)
			config = key.ReplaceAll(config, []byte("${1}"+strconv.Quote(net.JoinHostPort(h.address, port))))
		}
	}
	return config
}
