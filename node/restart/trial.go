package restart

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

const (
	// patience is how long a member waits for others that do not answer, at its start and later.
	patience = 15 * time.Second
	// These are the pauses between two comparisons.
	pendingPause, lossPause, quietPause = 100 * time.Millisecond, 2 * time.Second, 5 * time.Second
)

// A trial lasts until a version has proved itself or is accepted. Keeper.mu protects its fields.
type trial struct {
	wake   chan struct{} // holds one value: compare again now
	loaded chan struct{} // closed once kept has the stored records
	heard  chan struct{} // closed once the node has former answers of its own, or has asked the other members
	over   bool

	since  time.Time     // when the running version began
	former []loss.Answer // the answers with which it is compared

	apart    bool                        // the registry has a fingerprint of its own
	kept     map[string]loss.Answer      // by the name that the adapter is asked for: the records that it has yet to match
	withheld map[string]*registry.Record // likewise: what it has answered instead; nil: not found
	matched  map[string]bool             // likewise: it has answered well, so further changes are those of the registry

	pending   bool   // it is not known yet whether there is a witness
	loses     string // describes a loss past the limit
	witness   string // the member that still gets what is lost
	witnessed time.Time
}

func newTrial(p *plugin, stored, pending bool) *trial {
	return &trial{wake: make(chan struct{}, 1), loaded: make(chan struct{}), heard: make(chan struct{}), since: time.Now(), former: p.Answers,
		apart: stored, kept: map[string]loss.Answer{}, withheld: map[string]*registry.Record{}, matched: map[string]bool{}, pending: pending}
}

// beginAnew forgets the answers of a version that a reload has replaced.
func (t *trial) beginAnew() {
	t.since = time.Now()
	clear(t.withheld)
	clear(t.matched)
	t.wakeUp()
}

// noteHeard lets the gate go on. The caller holds Keeper.mu.
func (t *trial) noteHeard() {
	select {
	case <-t.heard:
	default:
		close(t.heard)
	}
}

func (t *trial) wakeUp() {
	select {
	case t.wake <- struct{}{}:
	default: // a wake-up is pending already
	}
}

// try compares the answers until the trial is over, or the node closes.
func (k *Keeper) try(p *plugin, t *trial) {
	k.keepStored(p, t)
	k.cache.AwaitFirstSync(k.ctx)
	for k.ctx.Err() == nil {
		k.compare(p, t)
		k.save()
		k.mu.Lock()
		over, apart, pause := t.over, t.apart, quietPause
		if t.pending || len(t.former) == 0 && time.Since(k.started) < patience {
			pause = pendingPause
		} else if t.loses != "" {
			pause = lossPause
		}
		k.mu.Unlock()
		if over {
			if apart {
				k.Changed()
				k.cache.AskAgain(p.Name, maps.Keys(t.withheld)) // which nobody changes any more
			}
			return
		}
		select {
		case <-t.wake:
		case <-time.After(pause):
		case <-k.ctx.Done():
		}
	}
}

// keepStored gives the gate the records that an adapter has on disk, and chooses those that are compared.
func (k *Keeper) keepStored(p *plugin, t *trial) {
	defer close(t.loaded)
	if !p.isAdapter() {
		return
	}
	kept := map[string]loss.Answer{}
	_ = k.cache.Records(registry.FreezeScope{Registry: p.Name}, func(e *registry.Entry) { // the store reports its faults
		if asked := k.cache.Asked(e.Key); asked != "" {
			kept[asked] = loss.Answer{Key: e.Key}.With(e.Record)
		}
	})
	var sample []loss.Answer
	for a := range maps.Values(kept) { // in a random order
		if sample = append(sample, a); len(sample) == guest.TrialNames {
			break
		}
	}
	k.mu.Lock()
	if !t.over {
		// After a further restart, the first choice stays. The disk has new records by then, which would hide the loss.
		if t.kept = kept; len(t.former) == 0 {
			t.former = bounded(sample)
			p.Answers = t.former
		}
		if len(t.former) > 0 || k.Members == nil {
			t.noteHeard()
		}
	}
	k.mu.Unlock()
	k.save()
}

// compare is one round of a trial.
func (k *Keeper) compare(p *plugin, t *trial) {
	k.mu.Lock()
	over, since, former := t.over, t.since, t.former
	q := question{ID: p.ID, Version: k.Hashes(p.digest)[0], Former: p.Version}
	k.mu.Unlock()
	if over {
		return
	}
	for _, a := range former {
		q.Keys = append(q.Keys, a.Key)
	}
	h := k.hear(q)
	if len(former) == 0 && len(h.answers) == 0 && q.Former == noVersion {
		h.answers = k.unfiltered(true)
	}
	if former, over = k.takeHearing(p, t, h); over {
		return
	}
	v := k.judge(p.ID, t, former, h.live(), since)

	k.mu.Lock()
	defer k.mu.Unlock()
	if t.over || t.since != since || k.ctx.Err() != nil {
		return
	}
	young := time.Since(k.started) < patience
	awaitsNames := q.Former == noVersion && young // the disk may still be loading them
	if v.passes && (len(former) > 0 || h.complete && !awaitsNames) {
		if len(former) > 0 {
			k.Logger.Info("plugins: the changed version answers like the former one", p.Kind, p.Name, "compared", len(former))
		}
		k.settleLocked(p)
		return
	}
	// A new cluster must not wait for members that start only once this one is ready.
	t.pending = !h.complete && young && (len(former) > 0 || h.synced)
	t.loses = v.loses
	if v.witnessed {
		t.witness, t.witnessed = h.witness, time.Now()
	} else if !h.interrupted || time.Since(t.witnessed) > patience || t.loses == "" {
		t.witness = ""
	}
}

// takeHearing applies what the other members have said. It returns the former answers, or that the trial is over.
func (k *Keeper) takeHearing(p *plugin, t *trial, h hearing) (former []loss.Answer, over bool) {
	k.mu.Lock()
	if t.over {
		k.mu.Unlock()
		return nil, true
	}
	t.noteHeard()
	p.accept(h.accepted)
	isNew := len(t.former) == 0
	if k.needsNoTrial(p) || isNew && h.settled {
		k.settleLocked(p)
		k.mu.Unlock()
		return nil, true
	}
	if h.complete && len(h.live()) == 0 {
		t.pending = false // this node's own answers may take long, and cannot make it unready
	}
	// A witness knows the requests that clients send to a filter, and the disk does not.
	if len(h.answers) > 0 && (isNew || !p.isAdapter() && h.witness != "") {
		t.former = slices.DeleteFunc(slices.Clone(h.answers), func(a loss.Answer) bool { return !a.Found })
	}
	movesApart := false
	if isNew && len(t.former) > 0 {
		p.Answers = withoutRequests(t.former)
		if p.isAdapter() {
			for _, a := range t.former {
				t.kept[k.cache.Asked(a.Key)] = a
			}
			delete(t.kept, "")
			movesApart, t.apart = !t.apart, true
		}
	}
	former = t.former
	k.mu.Unlock()
	if movesApart {
		k.Changed()
	}
	return former, false
}

// A verdict is the result of one comparison.
type verdict struct {
	passes    bool   // even if all that is unanswered were lost
	loses     string // describes a loss past the limit
	witnessed bool   // the witness alone proves that loss
}

// judge compares the running version with the former answers. live are those that a witness has from the
// registry now. They replace the others, so a service that the registry has dropped meanwhile is no loss.
func (k *Keeper) judge(id ID, t *trial, former []loss.Answer, live map[registry.Key]loss.Answer, since time.Time) verdict {
	var list []loss.Answer
	for _, a := range former {
		if now, ok := live[a.Key]; ok && id.isAdapter() {
			a = now
		}
		if a.Found {
			list = append(list, a)
		}
	}
	unit := "names"
	if slices.ContainsFunc(list, func(a loss.Answer) bool { return a.Request != nil }) {
		unit = "requests"
	}
	newTally := func() *loss.Tally { return &loss.Tally{Unit: unit, MayDrop: !id.isAdapter()} }
	all, answered, witnessed := newTally(), newTally(), newTally()
	for i, got := range k.outcomes(id, t, list, since) {
		was := list[i]
		_, isLive := live[was.Key]
		got.addTo(all, was)
		if !got.unanswered {
			got.addTo(answered, was)
		}
		if isLive && (!got.unanswered || id.isAdapter()) { // a filter is not to blame for a missing record
			got.addTo(witnessed, was)
		}
	}
	proved := exceeded(witnessed)
	loses := cmp.Or(proved, exceeded(answered))
	return verdict{passes: loses == "" && exceeded(all) == "", loses: loses, witnessed: proved != ""}
}

func exceeded(t *loss.Tally) string {
	return strings.Replace(loss.Limit{}.Exceeded(t.Losses()), "the running one answers", "the former ones answered", 1)
}
