package nacos

import (
	"sync/atomic"

	"github.com/edgecache/edgecache/registry"
)

type counts struct{ requests, failed, pushes, fallbacks atomic.Uint64 }

// Stats are the present state, and totals since the server was made.
type Stats struct {
	registry.NacosStatus
	Requests  uint64 // without those that set up a connection or check its health
	Failed    uint64 // requests that the node has answered with an error of its own
	Pushes    uint64 // of services
	Fallbacks uint64 // kept configurations that were served
}

// Stats returns a copy of the counters.
func (s *Server) Stats() Stats {
	out := Stats{Requests: s.counts.requests.Load(), Failed: s.counts.failed.Load(), Pushes: s.counts.pushes.Load(), Fallbacks: s.counts.fallbacks.Load()}
	for _, cl := range s.allClients() {
		out.Connections++
		out.Subscriptions += cl.follower.len()
		if l := cl.link.Load(); l != nil && l.ctx.Err() == nil {
			out.Proxied++
		}
	}
	return out
}
