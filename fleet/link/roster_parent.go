package link

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/fleet/roster"
)

const idBytes = 12

var errSilent = errors.New("the leaf has fallen silent")

// rosterID returns the ID under which a process is shown. Whoever has read that cannot pass as the process.
func rosterID(said string) string {
	if said == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(said))
	return hex.EncodeToString(sum[:])[:idBytes]
}

// entryOf returns the entry of a leaf that has just greeted.
func (p *Parent) entryOf(s *session, says process) roster.Entry {
	return roster.Entry{
		ID: rosterID(cmp.Or(says.ID, s.id)), Former: rosterID(says.Former), Turn: says.Turn, State: roster.Connected,
		Name: s.peer.Name, Parent: p.setup.Name, Address: s.peer.Address, Version: s.peer.Version,
		Started: s.since.Add(-max(says.Age, 0)), Since: s.since, Seen: s.since,
	}
}

// arrive notes that a leaf has opened its stream.
func (p *Parent) arrive(s *session) {
	s.entry.Token = plain(s.pass.Token, maxName)
	p.refusals.rows.Admit(s.entry)
	p.note(s, s.entry)
}

func (p *Parent) note(s *session, e roster.Entry) {
	if wasLost := p.book.Note(s, e); wasLost && e.State == roster.Connected {
		p.logBack(e)
	}
}

func (p *Parent) logBack(e roster.Entry) { p.setup.Logger.Info("lost leaf is back", "leaf", e.Name) }

// depart notes the end of a leaf's stream.
func (p *Parent) depart(s *session, err error) {
	said, how := s.said.Load(), roster.Broke
	switch {
	case said.Stops, strings.HasSuffix(err.Error(), errStops.Error()): // the report may have been stuck behind other frames
		how = roster.Stopped
	case p.setup.Above != nil && p.setup.Draining(): // the member misses these leaves together with this node
		return
	case errors.Is(err, errSilent):
		how = roster.Silent
	}
	p.book.Depart(s, s.entry.ID, s.hasLeaves.Load(), how, s.socket.lastRead())
	if how == roster.Stopped && p.setup.Above == nil {
		p.keepFarewell(s.entry.ID)
	}
}

// hearNews takes a part of the roster of a leaf that is a parent.
func (p *Parent) hearNews(s *session, text []byte) {
	var n news
	if json.Unmarshal(text, &n) != nil {
		return
	}
	n.clean(newsEntries, newsRefusals)
	s.hasLeaves.Store(true)
	for _, e := range n.Entries {
		if e.State == roster.Connected {
			e.Behind = s.entry.ID
		}
		if isVerdict := e.State == roster.Lost || e.State == roster.Ceded; e.ID != s.entry.ID && !isVerdict {
			p.note(s, e)
		}
	}
	if n.Refused == nil {
		return
	}
	was := s.refused.Swap(&n.Refused)
	for _, r := range n.Refused {
		if was == nil || !slices.ContainsFunc(*was, r.Same) {
			p.logRefusal(r)
		}
	}
}

// clean bounds what another node has said, and moves its times to this node's clock.
func (n *news) clean(mostEntries, mostRefusals int) {
	by := time.Since(n.Now)
	n.Entries = slices.DeleteFunc(n.Entries[:min(len(n.Entries), mostEntries)], func(e roster.Entry) bool { return !e.IsValid() })
	for i := range n.Entries {
		e := &n.Entries[i]
		e.Shift(by)
		cleanAll(idBytes, &e.ID, &e.Former, &e.Successor, &e.Behind, (*string)(&e.Ending))
		cleanAll(maxName, &e.Name, &e.Parent, &e.Address, &e.Token, &e.Version)
	}
	n.Refused = n.Refused[:min(len(n.Refused), mostRefusals)]
	for i := range n.Refused {
		r := &n.Refused[i]
		r.Shift(by)
		cleanAll(maxName, &r.ID, &r.Name, &r.Parent, &r.Address)
		cleanAll(maxReason/2, &r.Reason, &r.Remedy)
	}
}

func cleanAll(most int, texts ...*string) {
	for _, text := range texts {
		*text = plain(*text, most)
	}
}
