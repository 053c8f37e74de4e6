package gossip

import (
	"context"
	"errors"
	"io"
	"log"
	"net"
	"sync"

	"github.com/hashicorp/memberlist"

	"github.com/edgecache/edgecache/gossip/internal/keyring"
)

// Probe asks each address whether there is a node that would let this one in, and
// returns the errors in the same order. It does not join the cluster.
func (o Options) Probe(ctx context.Context, addresses []string) ([]error, error) {
	peers, err := o.transport()
	if err != nil {
		return nil, err
	}
	defer peers.Close()
	errs := make([]error, len(addresses))
	var asked sync.WaitGroup
	for i, address := range addresses {
		asked.Go(func() { errs[i] = peers.Probe(ctx, address) })
	}
	asked.Wait()
	return errs, nil
}

// ProbeMemberlist finds out whether another node's memberlist answers, first by TCP and
// then by UDP. It does not become a member. It fails if the members agree on
// their key, because only they have it.
func (o Options) ProbeMemberlist(ctx context.Context, address string) (tcp, udp bool, err error) {
	if o.AgreesOnKey() {
		return false, false, errors.New("only members have the key of memberlist")
	}
	keys, err := keyring.Peek(o.SecretFile, o.KeptKeys)
	if err != nil {
		return false, false, err
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return false, false, nil
	}
	local, remote := conn.LocalAddr().(*net.TCPAddr), conn.RemoteAddr().(*net.TCPAddr)
	if err := conn.Close(); err != nil {
		return true, false, err
	}
	c := memberlist.DefaultLANConfig()
	c.Name, c.Label, c.Keyring = "probe", o.Label, keys.Memberlist()
	c.BindAddr, c.BindPort = local.IP.String(), 0 // the answer goes to the address that the question names
	c.ProbeTimeout, c.Logger = memberlistTimeout, log.New(io.Discard, "", 0)
	c.Alive = nobodyAlive{}
	list, err := memberlist.Create(c)
	if err != nil {
		return true, false, err
	}
	_, failed := list.Ping("", &net.UDPAddr{IP: remote.IP, Port: remote.Port, Zone: remote.Zone})
	return true, failed == nil, list.Shutdown()
}

// nobodyAlive keeps a probe out of its own list of nodes. Otherwise memberlist
// would announce it along with the ping.
type nobodyAlive struct{}

func (nobodyAlive) NotifyAlive(*memberlist.Node) error { return errNoMember }
