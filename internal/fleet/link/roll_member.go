package link

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/fleet/roll"
	"github.com/edgecache/edgecache/internal/plugin/rollout"
	"github.com/edgecache/edgecache/registry"
)

const (
	callRoll = 'R'

	rollEvery   = time.Second // and a millisecond for each entry that was saved or asked about
	rollLimit   = 2500 * time.Millisecond
	askedAtOnce = 200
	saveAgain   = 5 * time.Minute // the file says when connected leaves were last seen
	listAgain   = 10 * time.Second
)

// A rollCall is a member's request to the roll of another one. It has one of the fields.
type rollCall struct {
	Facts   *roll.Question `json:"facts,omitempty"`
	Absent  bool           `json:"absent,omitempty"`
	Dismiss string         `json:"dismiss,omitempty"`
}

type rollAnswer struct {
	news
	Book      string              `json:"book"` // orders the members
	Lost      []registry.LostLeaf `json:"lost,omitempty"`
	Dismissed bool                `json:"dismissed,omitempty"`
	HasLegacy bool                `json:"has_legacy,omitempty"`
}

func (p *Parent) answerRoll(call rollCall) rollAnswer {
	a := rollAnswer{news: news{Now: time.Now()}, Book: p.self.ID}
	switch {
	case call.Facts != nil:
		a.Entries, a.HasLegacy = p.book.Facts(*call.Facts), p.book.HasLegacy()
	case call.Absent:
		a.Lost, a.Refused = p.book.Lost(), p.refusedBelow()
	case call.Dismiss != "" && p.book.Dismiss(call.Dismiss):
		a.Dismissed = true
		p.saveRoll()
	}
	return a
}

// callRolls returns the answers of this node, which comes first, and of the other members that are connected.
func (p *Parent) callRolls(ctx context.Context, call rollCall) (answers []rollAnswer, silent []rollout.Peer) {
	answers = []rollAnswer{p.answerRoll(call)}
	if p.setup.Above != nil {
		return answers, nil
	}
	ctx, cancel := context.WithTimeout(ctx, rollLimit)
	defer cancel()
	var (
		mu    sync.Mutex // protects the results
		asked sync.WaitGroup
	)
	for _, m := range p.setup.Members.Peers() {
		if !m.Connected || m.TooOld {
			continue
		}
		asked.Go(func() {
			var a rollAnswer
			text, err := p.setup.Members.Call(ctx, m.ID, withJSON([]byte{callRoll}, call))
			mu.Lock()
			defer mu.Unlock()
			if err != nil || json.Unmarshal(text, &a) != nil {
				silent = append(silent, m)
				return
			}
			a.HasLegacy = a.HasLegacy || a.Now.IsZero()
			for i := range a.Lost {
				a.Lost[i].LastSeen = a.Lost[i].LastSeen.Add(time.Since(a.Now))
			}
			a.clean(len(a.Entries), mostRefused)
			answers = append(answers, a)
		})
	}
	asked.Wait()
	return answers, silent
}

// Dismiss makes all members forget the lost leaves with a name or an ID, and reports whether there were any.
func (p *Parent) Dismiss(ctx context.Context, leaf string) bool {
	answers, _ := p.callRolls(ctx, rollCall{Dismiss: leaf})
	return slices.ContainsFunc(answers, func(a rollAnswer) bool { return a.Dismissed })
}

// Lost counts the lost leaves and sites that were below this member.
func (p *Parent) Lost() int { return len(p.book.Lost()) }

// loadRoll reads what the member's last process knew. Without that it only misses fewer leaves.
func (p *Parent) loadRoll() {
	var entries []roll.Entry
	if err := load(p.setup.Roll, &entries); err != nil {
		p.setup.Logger.Warn("the leaves that were lost before the restart are forgotten", "err", err)
	}
	for _, e := range entries {
		p.book.Note(nil, e)
	}
}

func (p *Parent) saveRoll() (entries int) {
	if p.setup.Roll == "" {
		return 0
	}
	p.saving.Lock()
	defer p.saving.Unlock()
	saved := p.book.Saved()
	save(p.setup.Roll, saved, p.setup.Logger)
	return len(saved)
}

// keepRoll trims the roll, and on a member also judges and saves it.
func (p *Parent) keepRoll() {
	var saved, listed time.Time
	var version uint64
	for work := 0; retry.Sleep(p.ctx, rollEvery+time.Duration(work)*time.Millisecond) == nil; {
		if work = 0; p.setup.Above == nil {
			work = p.judge(&listed)
		}
		if now := p.book.Version(); now != version || now > 0 && time.Since(saved) > saveAgain {
			p.book.Trim()
			version, saved = now, time.Now()
			work += p.saveRoll()
		}
	}
}

// judge asks the other members about the leaves that this one misses, and returns their number.
// listed is when it last looked for the leaves that no roll has.
func (p *Parent) judge(listed *time.Time) int {
	began, absent := time.Now(), p.book.Absent()
	isSure := len(absent) > 0 && p.setup.Members.Synced() // else the leaves may be with the majority
	var unlisted []registry.LeafStatus
	for some := range slices.Chunk(absent, askedAtOnce) {
		q := roll.About(some)
		answers, silent := p.callRolls(p.ctx, rollCall{Facts: &q})
		ev, hasLegacy := evidenceOf(answers)
		if hasLegacy && time.Since(*listed) >= listAgain {
			unlisted, *listed = p.allLeaves(), time.Now()
		}
		ev.Connected = unlisted
		isSure = isSure && len(silent) == 0 && (!hasLegacy || listed.After(began))
		for _, e := range p.book.Settle(some, ev) {
			p.logBack(e)
		}
	}
	if isSure {
		for _, l := range p.book.Judge(began) {
			p.setup.Logger.Warn("leaf lost; if it is gone for good, run: edgecache forget "+p.wordFor(&l)+p.flags(), "leaf", l.Name, "address", l.Address,
				"parent", l.Parent, "last_seen", l.LastSeen.UTC().Format(time.RFC3339), "behind", l.Behind, "because", l.Reason)
		}
	}
	return len(absent)
}

func (p *Parent) flags() string {
	if p.setup.Flags == nil {
		return ""
	}
	return p.setup.Flags()
}

func evidenceOf(answers []rollAnswer) (ev roll.Evidence, hasLegacy bool) {
	for _, a := range answers {
		hasLegacy = hasLegacy || a.HasLegacy
		switch cmp.Compare(a.Book, answers[0].Book) {
		case 0:
			ev.Own = a.Entries
		case -1:
			ev.Seniors = append(ev.Seniors, a.Entries...)
		default:
			ev.Juniors = append(ev.Juniors, a.Entries...)
		}
	}
	return ev, hasLegacy
}

// allLeaves returns the connected leaves of the cluster, including those below older nodes.
func (p *Parent) allLeaves() (leaves []registry.LeafStatus) {
	for q := (registry.FleetQuery{Limit: registry.MostFleetRows}); len(leaves) < mostCounted; {
		all, _ := p.surveyCluster(p.ctx, q, nil)
		if leaves = append(leaves, all.Leaves...); all.next() <= q.After {
			break
		}
		q.After = all.next()
	}
	return leaves
}
