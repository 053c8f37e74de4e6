package dns

import (
	"net/netip"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/registry"
)

// noteLookup notes the result of w.lookup. The last lookup decides, because
// the earlier ones were for other readings of the question.
func (w *worker) noteLookup(a *registry.Answer, err error) {
	w.request = traffic.Request{}
	w.request.NoteLookup(registry.Key{Registry: w.lookup.Registry, Name: w.lookup.Name}, a, err)
}

// forwarded describes a query that another server answers. The names that clients look
// up on the Internet are not kept.
func (s *Server) forwarded(what outcome) traffic.Request {
	r := traffic.Request{Name: "(forwarded)", Outcome: traffic.Pass, Reason: traffic.ReasonProxy}
	if what != passedOn {
		return r
	}
	if consuls := s.o.Datacenters().Consuls(); len(consuls) > 0 {
		r.Source = consuls[0].Name
	}
	return r
}

// count counts a query by its reply, which is empty if the client gets none.
func (s *Server) count(r traffic.Request, from netip.Addr, reply []byte) {
	code := codeRefused
	if len(reply) >= headerLength {
		code = int(reply[3] & 15)
	}
	switch {
	case code == codeFailure:
		s.stats.failed.Add(1)
		r.Outcome = traffic.Error
	case r.Outcome == traffic.Pass, r.Outcome == traffic.Denied:
	case code == codeNoName:
		r.Outcome = traffic.Negative
	case code != codeOK:
		r.Outcome = traffic.Refused
	case r.Outcome == traffic.None, r.Outcome >= traffic.Refused: // a name above others exists although its lookup fails
		r.Outcome = traffic.Local
	}
	r.Client = traffic.Client{Address: from, Way: "dns"}
	s.o.Traffic.Count(&r)
}
