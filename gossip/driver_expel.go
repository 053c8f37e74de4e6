package gossip

import (
	"errors"
	"fmt"
	"maps"

	"github.com/edgecache/edgecache/gossip/internal/keyring"
	"github.com/edgecache/edgecache/gossip/protocol"
)

// expel removes a member for ever, given its name or id, and bars the keys that
// it knows. It returns the ids of the keys and of the member. Only a synced
// node may do this: a node that is cut off from the others may be the one that
// should be expelled.
func (d *driver) expel(name string) ([]protocol.NodeID, error) {
	v, err := d.find(name)
	switch {
	case err != nil:
		return nil, err
	case v.Self:
		return nil, fmt.Errorf("%s %w: ask another to expel it", name, ErrSelf)
	case !d.Synced():
		return nil, errors.New("this node is not synced, so its list of members may be old: ask another node, or forget dead members first")
	}
	keys := append(keyring.IDs(d.keys.Keys()), d.certified[v.ID]...)
	if len(keys) == 0 && d.opts.AgreesOnKey() {
		d.log.Warn("gossip: this node has not met the expelled one since its start, so it cannot bar its certificate: replace the CA, or add a gossip.secret_file", "member", v.Name)
	}
	d.step(protocol.Expel{Node: v.ID, Keys: keys})
	return append(keys, v.ID), nil
}

// noteCertified notes the key in a node's certificate. Without a secret_file that
// is all that lets the node in, so an expulsion has to bar it.
func (d *driver) noteCertified(id protocol.NodeID, keys []protocol.NodeID) {
	if d.certified == nil {
		d.certified = map[protocol.NodeID][]protocol.NodeID{}
	}
	if _, known := d.certified[id]; !known {
		maps.DeleteFunc(d.certified, func(id protocol.NodeID, _ []protocol.NodeID) bool {
			return !d.members.has(id) && !d.peers.connectedTo(id)
		})
	}
	d.certified[id] = keys
}

// barredCertificate says what to do if an expelled member has the key of this
// node's certificate, or returns "".
func (n *Node) barredCertificate() string {
	if !n.opts.AgreesOnKey() || !n.members.expelled(keyring.IDs([][]byte{n.transport.PublicKey()})[0]) {
		return ""
	}
	return "an expelled member has the key in gossip.tls.key, so no node can join with it: give each node a certificate with a new key"
}

// expelledText tells operators what has happened to this node, and what to do.
const expelledText = "this node was expelled from the cluster and gets nothing from the members any more; " + expelledRemedy

const expelledRemedy = "to let it join again, stop it, remove its data_dir, write the key that the members use now into its gossip.secret_file (without one, give it a new gossip.tls.key and certificate), and start it"

// noteExpelled logs that this node was expelled, and closes its memberlist.
func (d *driver) noteExpelled() {
	expelled := d.members.expelled(d.self())
	if expelled == d.expelled {
		return
	}
	if d.expelled = expelled; !expelled {
		return
	}
	d.log.Error("gossip: " + expelledText)
	if m := d.memberlist.Load(); m != nil {
		d.wg.Go(func() {
			if err := m.close(); err != nil {
				d.log.Warn("gossip: gossip.listen could not be closed", "err", err)
			}
		})
	}
}
