package node

import (
	"slices"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// withDuties adds to each member that is heard the registries, feeds and ending certificates
// that it has announced.
func withDuties(list []registry.MemberStatus, heard []ownership.Member) []registry.MemberStatus {
	said, own := map[string]*ownership.Announcement{}, new(ownership.Announcement)
	for _, m := range heard {
		if said[protocol.NodeID(m.ID).String()] = m.Said; m.Self {
			own = m.Said
		}
	}
	for i := range list {
		if a := said[list[i].ID]; a != nil {
			list[i].Certificates = registry.JoinLines(a.Certificates)
			list[i].Duties = &registry.MemberDuties{
				Registries: describeDuties(a.Registries, own.Registries), Feeds: describeDuties(a.Feeds, own.Feeds), Draining: a.Draining,
			}
		}
	}
	return list
}

func describeDuties(theirs, own []ownership.Capability) (list []registry.MemberDuty) {
	for _, d := range theirs {
		shared := slices.ContainsFunc(own, func(o ownership.Capability) bool { return o.Name == d.Name && o.Fingerprint == d.Fingerprint })
		list = append(list, registry.MemberDuty{
			Name: d.Name, Reaches: d.Reaches, Follows: d.Watches || d.Follows, Shared: shared, Trouble: outbound.Redact(d.Trouble),
		})
	}
	return list
}
