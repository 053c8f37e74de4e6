package link

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/fleet/roster"
	"github.com/edgecache/edgecache/gossip/callkind"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

const (
	rosterEvery = time.Second // and a millisecond for each entry that was saved or asked about
	rosterLimit = 2500 * time.Millisecond
	askedAtOnce = 200
	saveAgain   = 5 * time.Minute // the file says when connected leaves were last seen
)

// A rosterCall is a member's request to the roster of another one. It has one of the fields.
type rosterCall struct {
	Facts   *roster.Question `json:"facts,omitempty"`
	Absent  bool             `json:"absent,omitempty"`
	Dismiss string           `json:"dismiss,omitempty"`
	Copy    *bookmark        `json:"copy,omitempty"`
	Stopped *news            `json:"stopped,omitempty"`
}

type rosterAnswer struct {
	news
	Book      string              `json:"book"` // orders the members
	Lost      []registry.LostLeaf `json:"lost,omitempty"`
	Awaited   []registry.LostLeaf `json:"awaited,omitempty"`
	Next      uint64              `json:"next,omitempty"` // of a bookmark
	Dismissed bool                `json:"dismissed,omitempty"`
}

func (p *Parent) answerRoster(call rosterCall) rosterAnswer {
	a := rosterAnswer{news: news{Now: time.Now()}, Book: p.self.ID}
	switch {
	case call.Facts != nil:
		a.Entries = p.book.Facts(*call.Facts)
	case call.Absent:
		a.Lost, a.Awaited, a.Refused = p.book.Lost(), p.book.Awaited(), p.refusedBelow()
	case call.Copy != nil && call.Copy.Book == p.self.ID:
		a.Entries, a.Next = p.book.Since(call.Copy.After)
	case call.Copy != nil:
		a.Entries, a.Next = p.book.Since(0)
	case call.Stopped != nil:
		call.Stopped.clean(newsEntries, 0)
		p.book.Adopt(call.Stopped.Entries)
	case call.Dismiss != "":
		p.book.Adopt(p.copies.lost()) // their member may hang, or be killed next
		a.Dismissed = p.book.Dismiss(call.Dismiss)
		p.saveRoster(false)
	}
	return a
}

// askRosters returns the answers of this node, which comes first, and of the other members that are connected.
func (p *Parent) askRosters(ctx context.Context, call rosterCall) (answers []rosterAnswer, silent []ownership.Peer) {
	answers = []rosterAnswer{p.answerRoster(call)}
	if p.setup.Above != nil {
		return answers, nil
	}
	var (
		mu    sync.Mutex // protects the results
		asked sync.WaitGroup
	)
	for _, m := range p.setup.Members.Peers() {
		if !m.Connected {
			continue
		}
		asked.Go(func() {
			a, ok := p.askRoster(ctx, m.ID, call)
			mu.Lock()
			defer mu.Unlock()
			if ok {
				answers = append(answers, a)
			} else {
				silent = append(silent, m)
			}
		})
	}
	asked.Wait()
	return answers, silent
}

func (p *Parent) askRoster(ctx context.Context, member uint64, call rosterCall) (a rosterAnswer, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, rosterLimit)
	defer cancel()
	text, err := p.setup.Members.Call(ctx, member, withJSON([]byte{callkind.Roster}, call))
	if err != nil || json.Unmarshal(text, &a) != nil {
		return a, false
	}
	for _, rows := range [][]registry.LostLeaf{a.Lost, a.Awaited} {
		for i := range rows {
			rows[i].LastSeen = rows[i].LastSeen.Add(time.Since(a.Now))
		}
	}
	a.clean(roster.MostFacts, mostRefused)
	return a, true
}

// keepFarewell sees that nobody misses a leaf that has stopped in order, even if this member is killed next.
func (p *Parent) keepFarewell(id string) {
	stopped := slices.DeleteFunc(p.book.Facts(roster.Question{IDs: []string{id}}), func(e roster.Entry) bool { return e.State != roster.Ended })
	if len(stopped) > 0 {
		p.wg.Go(func() { p.askRosters(p.ctx, rosterCall{Stopped: &news{Now: time.Now(), Entries: stopped}}) })
	}
	p.saveRoster(false)
}

// Dismiss makes all members forget the lost leaves with a name or an ID, and reports whether there were any.
func (p *Parent) Dismiss(ctx context.Context, leaf string) bool {
	answers, _ := p.askRosters(ctx, rosterCall{Dismiss: leaf})
	return slices.ContainsFunc(answers, func(a rosterAnswer) bool { return a.Dismissed })
}

// Lost counts the lost leaves and sites that this member keeps. Each has one keeper.
func (p *Parent) Lost() int { return len(p.book.Lost()) }

// loadRoster reads what the member's last process knew. Without that it only misses fewer leaves.
func (p *Parent) loadRoster() {
	var entries []roster.Entry
	if err := load(p.setup.Roster, &entries); err != nil {
		p.setup.Logger.Warn("the leaves that were lost before the restart are forgotten", "err", err)
	}
	p.book.Adopt(entries)
}

// saveRoster writes the book and the copies if they have changed, or anyway if they are not empty.
func (p *Parent) saveRoster(anyway bool) (entries int) {
	if p.setup.Roster == "" {
		return 0
	}
	needed := p.rosterVersion()
	p.saving.Lock()
	defer p.saving.Unlock()
	if needed == 0 || p.savedVersion >= needed && !anyway {
		return 0
	}
	p.savedVersion = p.rosterVersion()
	saved := append(p.book.Saved(time.Now()), p.copies.saved()...)
	save(p.setup.Roster, saved, p.setup.Logger)
	return len(saved)
}

func (p *Parent) rosterVersion() uint64 { return p.book.Version() + p.copies.version() }

// keepRoster trims the roster, and on a member also judges and saves it.
func (p *Parent) keepRoster() {
	var saved time.Time
	var version uint64
	for work := 0; retry.Sleep(p.ctx, rosterEvery+time.Duration(work)*time.Millisecond) == nil; {
		if work = 0; p.setup.Above == nil {
			p.copyBooks()
			work = p.judge()
		}
		if now := p.rosterVersion(); now != version || now > 0 && time.Since(saved) > saveAgain {
			p.book.Trim()
			version, saved = now, time.Now()
			work += p.saveRoster(true)
		}
	}
}

// judge asks the other members about the leaves that this one misses, and returns their number.
func (p *Parent) judge() int {
	began, absent := time.Now(), p.book.Absent()
	isSure := len(absent) > 0 && p.setup.Members.Synced() // else the leaves may be with the majority
	for some := range slices.Chunk(absent, askedAtOnce) {
		q := roster.About(some)
		answers, silent := p.askRosters(p.ctx, rosterCall{Facts: &q})
		isSure = isSure && len(silent) == 0
		for _, e := range p.book.Settle(some, evidenceOf(answers)) {
			p.logBack(e)
		}
	}
	if isSure {
		for _, l := range p.book.Judge(began) {
			p.setup.Logger.Warn("leaf lost; if it is gone for good, run: "+p.forgetCommand(&l), "leaf", l.Name, "address", l.Address,
				"parent", l.Parent, "last_seen", l.LastSeen.UTC().Format(time.RFC3339), "behind", l.Behind, "because", l.Reason)
		}
	}
	return len(absent)
}

func (p *Parent) forgetCommand(l *registry.LostLeaf) string {
	command := "edgecache forget " + p.wordFor(l)
	if p.setup.Flags != nil {
		command += p.setup.Flags()
	}
	return command
}

func evidenceOf(answers []rosterAnswer) (ev roster.Evidence) {
	for _, a := range answers {
		switch cmp.Compare(a.Book, answers[0].Book) {
		case 0:
			ev.Own = a.Entries
		case -1:
			ev.Seniors = append(ev.Seniors, a.Entries...)
		default:
			ev.Juniors = append(ev.Juniors, a.Entries...)
		}
	}
	return ev
}
