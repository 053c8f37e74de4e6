package gossip

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sync"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// members has the members as the core knows them. The driver sets them, and
// other goroutines read them here.
type members struct {
	mu          sync.Mutex        // protects the fields below
	list        []protocol.Member // by id
	names       map[protocol.NodeID]string
	hasExpelled bool              // one of list was expelled
	expelledSum [sha256.Size]byte // see expelledDigest
	described   described
}

func (m *members) set(list []protocol.Member) {
	names := make(map[protocol.NodeID]string, len(list))
	var expelled []byte
	hasExpelled := false
	for _, one := range list {
		if names[one.ID] = one.Name; one.Expelled {
			expelled = binary.BigEndian.AppendUint64(expelled, uint64(one.ID))
			hasExpelled = hasExpelled || !one.Key
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.list, m.names, m.described = list, names, described{}
	m.hasExpelled, m.expelledSum = hasExpelled, sha256.Sum256(expelled)
}

// expelledDigest returns a digest that is the same on nodes that know of the
// same expulsions.
func (m *members) expelledDigest() [sha256.Size]byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.expelledSum
}

// anyExpelled reports whether anybody was expelled.
func (m *members) anyExpelled() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.hasExpelled
}

// noneCounts reports whether this node knows of no cluster.
func (m *members) noneCounts() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return !slices.ContainsFunc(m.list, protocol.Member.Counts)
}

// staying returns those that are not out.
func (m *members) staying() []protocol.Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(m.list), func(one protocol.Member) bool { return one.Out })
}

// of returns what is known of an id. A non-member counts as out.
func (m *members) of(id protocol.NodeID) protocol.Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	i, ok := slices.BinarySearchFunc(m.list, id, func(one protocol.Member, id protocol.NodeID) int { return cmp.Compare(one.ID, id) })
	if !ok {
		return protocol.Member{Out: true}
	}
	return m.list[i]
}

// stays reports whether a node is a member now.
func (m *members) stays(id protocol.NodeID) bool { return !m.of(id).Out }

// expelled reports whether a node was expelled, or a key is barred.
func (m *members) expelled(id protocol.NodeID) bool { return m.of(id).Expelled }

// has reports whether a node is or was a member.
func (m *members) has(id protocol.NodeID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	_, ok := m.names[id]
	return ok
}

// nameOf returns the name of a member, or its id if it has no name.
func (m *members) nameOf(id protocol.NodeID) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.nameLocked(id)
}

func (m *members) nameLocked(id protocol.NodeID) string { return cmp.Or(m.names[id], id.String()) }

func (m *members) namesLocked(ids []protocol.NodeID) []string {
	list := make([]string, 0, len(ids))
	for _, id := range ids {
		list = append(list, m.nameLocked(id))
	}
	return list
}

// described has the last confirmation that was described, and the result.
type described struct {
	of protocol.Confirmation
	registry.Confirmation
}

// describe returns a confirmation with names in place of ids. Consecutive
// invalidations are usually confirmed by the same members, so results are
// shared, and nobody may change their lists.
func (m *members) describe(c protocol.Confirmation) registry.Confirmation {
	m.mu.Lock()
	defer m.mu.Unlock()
	d := &m.described
	if d.Members == 0 || !slices.Equal(d.of.Confirmed, c.Confirmed) || !slices.Equal(d.of.Fenced, c.Fenced) || !slices.Equal(d.of.Pending, c.Pending) {
		*d = described{c, registry.Confirmation{Members: len(c.Confirmed) + len(c.Fenced) + len(c.Pending),
			Confirmed: m.namesLocked(c.Confirmed), Fenced: m.namesLocked(c.Fenced), Pending: m.namesLocked(c.Pending)}}
	}
	return d.Confirmation
}
