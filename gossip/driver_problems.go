package gossip

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// problems says what is wrong with members that are alive, by their ids.
type problems map[protocol.NodeID]string

// noteProblems looks for problems of members, and logs the new ones.
func (d *driver) noteProblems() {
	d.compareKeys()
	found := problems{}
	here := map[protocol.NodeID]protocol.Member{} // connected members, and this node
	named := map[string]int{}
	for _, m := range d.members.staying() {
		if m.ID == d.self() || d.peers.connectedTo(m.ID) {
			here[m.ID] = m
			named[m.Name]++
		}
	}
	for id, m := range here {
		if named[m.Name] > 1 {
			found[id] = "another member has this name: give each its own node.name"
		} else if text := d.keyProblem(id, here); text != "" {
			found[id] = text
		}
	}
	if text := d.needsOperator(); text != "" {
		found[d.self()], here[d.self()] = text, protocol.Member{Name: d.opts.Name, Address: d.reachedAt()}
	}
	var before problems
	if old := d.problems.Load(); old != nil {
		before = *old
	}
	for _, id := range slices.Sorted(maps.Keys(found)) {
		if m := here[id]; found[id] != before[id] {
			d.log.Warn("gossip: "+found[id], "member", m.Name, "id", id.String(), "address", m.Address)
		}
	}
	d.problems.Store(&found)
}

// A keyComparison has what connected peers say about their keys. A member that
// was away while the key was changed may be let in with the old key, but only
// until that is removed.
type keyComparison struct {
	own   []string                     // this node's fingerprints, as it last told them to peers
	told  map[protocol.Conn]bool       // the streams on which it did
	peers map[protocol.NodeID][]string // the fingerprints of each peer, the key in use first
}

// compareKeys tells peers the fingerprints of this node's keys, and asks for
// theirs. It does so on each new stream. When this node's keys have changed it
// does so on all streams, because those of the peers may have changed, too.
func (d *driver) compareKeys() {
	k := &d.keyComparison
	own := d.keys.Fingerprints()
	if len(own) == 0 {
		return
	}
	if k.told == nil || !slices.Equal(own, k.own) {
		k.own, k.told, k.peers = own, map[protocol.Conn]bool{}, map[protocol.NodeID][]string{}
	}
	for conn, s := range d.streams {
		if _, ready := d.core.Peer(conn); ready && !k.told[conn] {
			k.told[conn] = sendKeyring(s, kindKeyringAnswer, keyringAnswer{Keys: own}) && sendKeyring(s, kindKeyring, keyringAsk{})
		}
	}
	maps.DeleteFunc(k.told, func(conn protocol.Conn, _ bool) bool { return d.streams[conn] == nil })
	maps.DeleteFunc(k.peers, func(id protocol.NodeID, _ []string) bool { return !d.peers.connectedTo(id) })
}

// noteKeys notes the keys that a peer has. The peer was not asked to do a step
// of a rotation.
func (k *keyComparison) noteKeys(a keyringAnswer) {
	if k.peers != nil { // nil: this node has not told its own keys yet, and will ask when it does
		k.peers[a.from] = a.Keys
	}
}

// keyProblem says which key in use a member lacks, or returns "".
func (d *driver) keyProblem(id protocol.NodeID, here map[protocol.NodeID]protocol.Member) string {
	k := &d.keyComparison
	if theirs := k.peers[id]; id != d.self() {
		if len(k.own) == 0 || len(theirs) == 0 || slices.Contains(theirs, k.own[0]) {
			return ""
		}
		return fmt.Sprintf("it lacks the key in use, %s: repeat edgecache keyring install", k.own[0])
	}
	var users []string
	key := ""
	for other, theirs := range k.peers {
		if m, ok := here[other]; ok && len(theirs) > 0 && !slices.Contains(k.own, theirs[0]) {
			users, key = append(users, m.Name), theirs[0]
		}
	}
	if key == "" {
		return ""
	}
	slices.Sort(users)
	return fmt.Sprintf("it lacks the key that others use, %s: repeat edgecache keyring install on one of %s", key, strings.Join(users, ", "))
}
