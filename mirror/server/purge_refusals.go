package server

import (
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"
)

// refusalShown is how long the status tells of a refused purge.
const refusalShown = 24 * time.Hour

// refusedPurges are for the status, because applications ignore the answer to a PURGE. Anybody can send one,
// so a refusal is no fault, only the last is kept, and one from the Internet hides none from nearby. A purge that
// was widened hides none either.
type refusedPurges struct{ near, far, widened atomic.Pointer[refusedPurge] }

type refusedPurge struct {
	sender netip.Addr // see [request.purgeSender]
	why    string     // "": the sender is not listed
	at     time.Time
}

// noteRefusedPurge keeps why only for a listed sender, because it may quote the request.
func (s *Server) noteRefusedPurge(sender netip.Addr, why string) {
	last, refused := &s.refused.far, &refusedPurge{sender: sender, at: time.Now()}
	if s.Naming().TakesPurgesFrom(sender) {
		last, refused.why = &s.refused.near, why
	} else if sender.IsLoopback() || sender.IsPrivate() {
		last = &s.refused.near
	}
	last.Store(refused)
}

// NoteStrayPurge takes a purge that has reached no mirror. It was meant for this one if that lists its sender.
func (s *Server) NoteStrayPurge(sender netip.Addr, why string) {
	if s.Naming().TakesPurgesFrom(sender) {
		s.noteRefusedPurge(sender, why)
	}
}

// RefusedPurges returns a sentence with the remedy for each of the last refusals, and for the last purge that was widened.
func (s *Server) RefusedPurges() (list []string) {
	for _, r := range []*refusedPurge{s.refused.near.Load(), s.refused.far.Load()} {
		if r == nil || time.Since(r.at) > refusalShown {
			continue
		}
		switch ago := time.Since(r.at).Round(time.Second); {
		case r.why != "":
			list = append(list, fmt.Sprintf("a PURGE from %s was refused %s ago: %s", r.sender, ago, r.why))
		case !r.sender.IsValid():
			list = append(list, fmt.Sprintf("a PURGE through a proxy was refused %s ago; if your application sent it, let that connect to the node, "+
				"or add the proxy to http.trusted_proxies and have it set X-Forwarded-For", ago))
		case !s.Naming().TakesPurgesFrom(r.sender): // a reload may have added it
			list = append(list, fmt.Sprintf("a PURGE from %s was refused %s ago; if that is your application, add it to purge_from, or give --purge-from %[1]s", r.sender, ago))
		}
	}
	if r := s.refused.widened.Load(); r != nil && time.Since(r.at) <= refusalShown {
		list = append(list, fmt.Sprintf("%s ago, a PURGE from %s %s", time.Since(r.at).Round(time.Second), r.sender, r.why))
	}
	return list
}
