package restart

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

const (
	// witnessTime is how long a witness waits for its registry.
	witnessTime = 3 * time.Second
	// lately is the greatest age of a stale answer that a witness still counts as the registry's.
	lately = 10 * time.Second
	// mostBytes bounds the answers of one plugin, which must fit into a call between members.
	mostBytes = 512 << 10
)

// An outcome is what the running version gives for a former answer. The zero value proves nothing.
type outcome struct {
	counts     bool
	record     *registry.Record // nil: not found
	failure    string           // what the client gets in place of a record
	unanswered bool             // the registry may be to blame for the failure
}

func (o outcome) addTo(t *loss.Tally, was loss.Answer) {
	switch {
	case !o.counts:
	case o.failure != "":
		t.AddFailure(was.Key.Name, was.Record(), o.failure)
	default:
		t.Add(was.Key.Name, was.Record(), o.record)
	}
}

// outcomes asks the version that has run since some time the questions of the former answers.
func (k *Keeper) outcomes(id ID, t *trial, former []loss.Answer, since time.Time) []outcome {
	list := make([]outcome, len(former))
	each(former, func(i int, key registry.Key) {
		maxAge := time.Duration(-1)
		if id.isAdapter() {
			maxAge = time.Since(since)
		}
		rec, _, ok := k.lookUp(key, maxAge, guest.TrialTime)
		if !ok && id.isAdapter() {
			rec, ok = k.withheldFor(t, key)
		}
		if list[i] = (outcome{counts: true, record: rec}); !ok {
			list[i].failure, list[i].unanswered = "no answer", true
		}
	})
	if id.isAdapter() {
		return list
	}
	records := make([]*registry.Record, len(former))
	for i, unfiltered := range list {
		if unfiltered.unanswered {
			continue
		}
		if list[i] = (outcome{}); !loss.Compare(former[i].Record(), unfiltered.record).Loses() { // or the loss is not the filter's
			records[i] = unfiltered.record
		}
	}
	k.Plugins.Replay(id.Name, former, records, func(i int, got *registry.Record, failure string) {
		list[i] = outcome{counts: true, record: got, failure: failure}
	})
	return list
}

// lookUp asks the cache as a client would. ok is false unless it has a record, or knows that there is none.
func (k *Keeper) lookUp(key registry.Key, maxAge, timeout time.Duration) (rec *registry.Record, stale, ok bool) {
	q := &registry.Query{Registry: key.Registry, Name: key.Name, Kind: k.cache.KindOf(key.Registry), MaxAge: maxAge, Timeout: timeout, Aside: true, Unfrozen: true}
	a, err := k.cache.Lookup(k.ctx, q)
	return a.Record, a.Stale, err == nil || errors.Is(err, registry.ErrNotFound)
}

// testify returns the answers of the running version, for a member that is on trial. They are about
// the given names, unless there are none or the plugin is a filter.
func (k *Keeper) testify(id ID, keys []registry.Key) []loss.Answer {
	var questions []loss.Answer
	switch {
	case !id.isAdapter():
		questions = k.Plugins.Questions(id.Name, k.cache, true)
	case len(keys) == 0:
		questions = k.held(func(key registry.Key) bool { return key.Registry == id.Name })
	default:
		for _, key := range keys[:min(len(keys), guest.TrialNames)] {
			questions = append(questions, loss.Answer{Key: registry.Key{Registry: id.Name, Name: key.Name}})
		}
	}
	records := k.current(questions)
	if !id.isAdapter() {
		return k.filtered(id.Name, questions, records)
	}
	for i, rec := range records {
		questions[i] = questions[i].With(rec)
	}
	return questions
}

// unfiltered returns what clients get without a filter that is new. With atRest it asks no registry.
func (k *Keeper) unfiltered(atRest bool) (answers []loss.Answer) {
	questions := k.held(func(registry.Key) bool { return true })
	records := peek(k.cache, questions)
	if !atRest {
		records = k.current(questions)
	}
	for i, q := range questions {
		q.Unfiltered, q.Stale = true, q.Stale || atRest
		answers = append(answers, q.With(records[i]))
	}
	return bounded(answers)
}

func (k *Keeper) held(wanted func(registry.Key) bool) (questions []loss.Answer) {
	for _, rec := range k.cache.Sample(guest.TrialNames, wanted) {
		questions = append(questions, loss.Answer{Key: rec.Key})
	}
	return questions
}

// current returns the records that the registry has now. If it gives no answer, current takes the record
// that the node holds, and marks the question as stale.
func (k *Keeper) current(questions []loss.Answer) []*registry.Record {
	records := peek(k.cache, questions)
	each(questions, func(i int, key registry.Key) {
		rec, stale, ok := k.lookUp(key, -1, witnessTime)
		if ok && stale {
			rec, _, ok = k.lookUp(key, lately, witnessTime)
		}
		if questions[i].Stale = !ok; ok {
			records[i] = rec
		}
	})
	return records
}

// filtered returns the answers in which a filter leaves a client something to lose.
func (k *Keeper) filtered(name string, questions []loss.Answer, records []*registry.Record) (answers []loss.Answer) {
	k.Plugins.Replay(name, questions, records, func(i int, got *registry.Record, _ string) {
		if got != nil && (len(got.Instances) > 0 || len(records[i].Instances) == 0) {
			answers = append(answers, questions[i].With(got))
		}
	})
	return answers
}

func peek(c *cache.Cache, questions []loss.Answer) []*registry.Record {
	records := make([]*registry.Record, len(questions))
	for i, q := range questions {
		records[i] = c.Peek(q.Key)
	}
	return records
}

// each calls ask for all questions at once. The cache keeps the calls within the registry's rate.
func each(questions []loss.Answer, ask func(i int, key registry.Key)) {
	var all sync.WaitGroup
	for i := range questions {
		key := questions[i].Key
		all.Go(func() { ask(i, key) })
	}
	all.Wait()
}

// bounded sorts answers by name, and leaves out those that would exceed mostBytes.
func bounded(answers []loss.Answer) (fitting []loss.Answer) {
	left := mostBytes
	for _, a := range answers {
		if text, _ := json.Marshal(a); len(text) <= left { // its types cannot fail
			left, fitting = left-len(text), append(fitting, a)
		}
	}
	slices.SortStableFunc(fitting, func(a, b loss.Answer) int { return strings.Compare(a.Key.Name, b.Key.Name) })
	return fitting
}

// withoutRequests returns the answers that a disk may have.
func withoutRequests(answers []loss.Answer) []loss.Answer {
	return slices.DeleteFunc(slices.Clone(answers), func(a loss.Answer) bool { return a.Request != nil })
}
