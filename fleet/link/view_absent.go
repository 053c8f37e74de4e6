package link

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/fleet/roster"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// addAbsent adds the lost, the awaited and the refused leaves in the members' answers to a fleet.
func (p *Parent) addAbsent(ctx context.Context, f *registry.Fleet, q *registry.FleetQuery, answers []rosterAnswer, silent []ownership.Peer) {
	var lost, awaited []registry.LostLeaf
	var refused []roster.Refusal
	for _, a := range answers {
		lost, awaited, refused = append(lost, a.Lost...), append(awaited, a.Awaited...), append(refused, a.Refused...)
	}
	listed := map[string]bool{} // two members have a row while one takes it over
	isListed := func(l registry.LostLeaf) bool {
		was := listed[l.ID]
		listed[l.ID] = true
		return was
	}
	lost = slices.DeleteFunc(append(lost, p.copies.rowsOf(silent)...), isListed)
	awaited = p.stillAwaited(ctx, slices.DeleteFunc(awaited, isListed))
	refused = p.stillOut(ctx, roster.First(registry.MostFleetRows, refused))
	f.Totals.Lost, f.Totals.Refused = len(lost), len(refused)
	f.Lost, f.Awaited = p.firstLost(q, lost), p.firstLost(q, awaited)
	for _, r := range refused {
		if isSelected(q, r.Name, r.Parent) && len(f.Refused) < q.Limit {
			r.Since, r.LastTry = r.Since.UTC(), r.LastTry.UTC()
			f.Refused = append(f.Refused, r.RefusedLeaf)
		}
	}
}

func isSelected(q *registry.FleetQuery, name, parent string) bool {
	return strings.Contains(name, q.Contains) && (q.Parent == "" || parent == q.Parent)
}

func (p *Parent) firstLost(q *registry.FleetQuery, all []registry.LostLeaf) (first []registry.LostLeaf) {
	slices.SortFunc(all, func(a, b registry.LostLeaf) int {
		return cmp.Or(cmp.Compare(b.Behind, a.Behind), b.LastSeen.Compare(a.LastSeen))
	})
	for _, l := range all {
		if isSelected(q, l.Name, l.Parent) && len(first) < q.Limit {
			l.Forget, l.Command, l.LastSeen = p.wordFor(&l), p.forgetCommand(&l), l.LastSeen.UTC()
			first = append(first, l)
		}
	}
	return first
}

// stillAwaited leaves out the leaves that have just moved.
func (p *Parent) stillAwaited(ctx context.Context, rows []registry.LostLeaf) []registry.LostLeaf {
	if len(rows) == 0 {
		return nil
	}
	var q roster.Question
	rows = rows[:min(len(rows), registry.MostFleetRows)]
	for _, l := range rows {
		q.IDs = append(q.IDs, l.ID)
	}
	answers, _ := p.askRosters(ctx, rosterCall{Facts: &q})
	for _, a := range answers {
		rows = slices.DeleteFunc(rows, func(l registry.LostLeaf) bool {
			isBack := func(e roster.Entry) bool { return e.State == roster.Connected && (e.ID == l.ID || e.Former == l.ID) }
			return slices.ContainsFunc(a.Entries, isBack)
		})
	}
	return rows
}

// stillOut leaves out the leaves that another member has taken. A leaf that several parents refuse
// for the same reason gets one row.
func (p *Parent) stillOut(ctx context.Context, rows []roster.Refusal) (out []roster.Refusal) {
	if len(rows) == 0 {
		return nil
	}
	q := roster.AboutRefused(rows)
	answers, _ := p.askRosters(ctx, rosterCall{Facts: &q})
	for _, a := range answers {
		rows = roster.StillOut(rows, a.Entries)
	}
	for _, r := range rows {
		isTwin := func(other roster.Refusal) bool {
			return other.Name == r.Name && other.Address == r.Address && other.Reason == r.Reason
		}
		if !slices.ContainsFunc(out, isTwin) {
			out = append(out, r)
		}
	}
	return out
}

var plainName = regexp.MustCompile(`^\w[\w.-]*$`)

// wordFor returns what names a lost leaf in the command forget, which takes the names of members first.
func (p *Parent) wordFor(l *registry.LostLeaf) string {
	isMember := l.Name == p.setup.Name || slices.ContainsFunc(p.setup.Members.Peers(), func(m ownership.Peer) bool { return m.Name == l.Name })
	if isMember || !plainName.MatchString(l.Name) {
		return l.ID
	}
	return l.Name
}
