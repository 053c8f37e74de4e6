package node

// memberStates are the values of the label `state`.
var memberStates = []string{"alive", "suspect", "failed", "left", "expelled"}

// gossipFamilies are the metrics of the cluster. A node without a cluster
// reports itself as the only member.
func gossipFamilies() []family {
	return []family{
		one("edgecache_cluster_copies_queued", gauge, "Responses that this member has yet to offer to their replicas.", func(s *snapshot) float64 { return float64(s.replication.Queued) }),
		one("edgecache_cluster_copies_without_room", gauge, "Responses that a replica has declined for lack of room; they are not queued.", func(s *snapshot) float64 { return float64(s.replication.WithoutRoom) }),
		one("edgecache_cluster_home_copies_total", counter, "Responses that this member has received as their replica.", func(s *snapshot) float64 { return float64(s.replication.Copied) }),
		one("edgecache_cluster_home_copy_bytes_total", counter, "Bytes that this member has received as a replica.", func(s *snapshot) float64 { return float64(s.replication.CopiedBytes) }),
		{"edgecache_gossip_synced", gauge, "1 while the node is synced, or is a single node.", nil, func(s *snapshot, e emit) {
			e(truth(s.node.synced()))
		}},
		{"edgecache_gossip_members", gauge, "Members: `alive`, `suspect` (only memberlist hears it), `failed`, `left`, `expelled`.", []string{"state"}, func(s *snapshot, e emit) {
			for _, state := range memberStates {
				n := 0
				for _, m := range s.members {
					if m.State == state {
						n++
					}
				}
				e(float64(n), state)
			}
		}},
		{"edgecache_gossip_lag_records", gauge, "Invalidations that the slowest live member lacks.", nil, func(s *snapshot, e emit) {
			most := uint64(0)
			for _, m := range s.members {
				if m.State == "alive" {
					most = max(most, m.Lag)
				}
			}
			e(float64(most))
		}},
		{"edgecache_gossip_messages_total", counter, "memberlist messages: `received`, `bad` (unreadable or forged), `dropped` (queue full), `refused` (another key or label).", []string{"outcome"}, func(s *snapshot, e emit) {
			m := s.memberlist
			e(float64(m.Received-m.Bad), "received")
			e(float64(m.Bad), "bad")
			e(float64(m.Dropped), "dropped")
			e(float64(m.Refused), "refused")
		}},
	}
}
