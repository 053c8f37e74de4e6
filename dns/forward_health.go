package dns

import (
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

// unanswered has the last queries in a row to which none of a forwarder's servers has replied.
// SERVFAIL is a reply, because any client can ask for a broken domain.
type unanswered struct {
	queries atomic.Int64
	last    atomic.Pointer[failedQuery]
}

type failedQuery struct {
	at  time.Time
	why fault.Reason
}

// note notes how a query has ended. err is nil if a server has replied.
func (u *unanswered) note(err error) {
	if err == nil {
		u.queries.Store(0)
		return
	}
	u.last.Store(&failedQuery{at: time.Now(), why: fault.Reason{Cause: fault.CauseOf(err), Text: err.Error()}})
	u.queries.Add(1)
}

// faults returns the fault of the servers that a key names, if they have one.
func (u *unanswered) faults(key, noun string) []registry.Fault {
	if u.queries.Load() < fault.PassedFailures {
		return nil
	}
	last := u.last.Load()
	if time.Since(last.at) > fault.PassedLasts {
		return nil
	}
	f := fault.New(fault.ForwarderDown, key, "%s: no server replies, so forwarded queries get SERVFAIL: %s", key, last.why.Text)
	f.Cause, f.Remedy = last.why.Cause, fault.Server{Noun: noun, Address: "`" + key + "`"}.Remedy(last.why.Cause)
	return []registry.Fault{f}
}

// Faults returns what is wrong with the servers to which queries are forwarded. Consul's DNS port
// has a health of its own, because it can be closed while the registry's API works.
func (s *Server) Faults() []registry.Fault {
	return append(s.consul.unanswered.faults("dns.consul", "Consul agent"), s.resolvers.unanswered.faults("dns.forward", "resolver")...)
}
