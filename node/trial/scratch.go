package trial

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

const (
	// scratchWorkers is how many lookups a version makes at once. Both take the questions in
	// the same order, so they ask for a name at about the same time.
	scratchWorkers = 8
	// scratchTimeout is above each limit that a probe has of its own.
	scratchTimeout = 5 * time.Minute
)

// errNotAsked is the error of a call for which the registry's rate or breaker has left no turn.
var errNotAsked = errors.New("the registry was not asked")

// noSuchCall is why an adapter without a list or a watch has no answer from it.
const noSuchCall = "it has none"

// A scratch gets records from adapters that run only for a trial. Each round has an empty cache of its own,
// so that names, patterns, merges and the order of registries count as they do for clients. The other
// registries of that cache read the node's.
type scratch struct {
	node       *cache.Cache
	registries []cache.Registry
	probes     map[string]*adapter.Probe // by registry
	round      *round                    // nil: the next call begins one
}

// A round is what a scratch has read at one moment.
type round struct {
	cache    *cache.Cache
	censuses map[census]counted
	stop     context.CancelFunc
}

// A census is the list or the watch of one adapter.
type census struct {
	registry string
	form     form
}

// counted is the result of a census, by the names that clients use.
type counted struct {
	records adapter.Census
	err     error
}

// newScratch starts the adapters of a setup that some changes concern.
func (t *Trials) newScratch(s *Setup, list changes) (*scratch, error) {
	made := &scratch{node: t.Cache, probes: map[string]*adapter.Probe{}}
	for _, r := range s.Registries {
		switch o := s.adapter(r.Name); {
		case isMirror(&r):
			continue
		case o != nil && list.adapterOf(r.Name) != nil:
			p, err := t.Plugins.Probe(*o)
			if err != nil {
				made.close()
				return nil, err
			}
			made.probes[r.Name] = p
		}
		made.registries = append(made.registries, cache.Registry{Name: r.Name, Type: r.Type, Kind: r.Kind, Of: r.Of, Services: r.Services, Ask: r.Ask,
			OnDown: r.OnDown, Timeout: scratchTimeout})
	}
	return made, nil
}

func (s *scratch) close() {
	s.endRound()
	for _, p := range s.probes {
		p.Close()
	}
}

// beginRound reports whether there is a round.
func (s *scratch) beginRound(ctx context.Context) bool {
	if s.round != nil {
		return true
	}
	ctx, stop := context.WithCancel(ctx)
	o := cache.Defaults()
	o.Registries = slices.Clone(s.registries)
	for i := range o.Registries {
		switch r := &o.Registries[i]; {
		case s.probes[r.Name] != nil:
			s.probes[r.Name].Outdate()
			r.Source = &probeSource{ctx: ctx, scratch: s, registry: r.Name}
		case len(r.Of) == 0:
			r.Source, r.Ask = nodeSource{ctx, s.node, r.Name, r.Kind}, ""
		}
	}
	c, err := cache.New(o)
	if err != nil { // the node refuses such registries too
		stop()
		return false
	}
	s.round = &round{cache: c, censuses: map[census]counted{}, stop: stop}
	return true
}

func (s *scratch) endRound() {
	if s.round != nil {
		s.round.stop()
		_ = s.round.cache.Close() // its sources have nothing to close
		s.round = nil
	}
}

func (s *scratch) fetch(ctx context.Context, questions []question) []answer {
	answers := make([]answer, len(questions))
	if !s.beginRound(ctx) {
		return answers
	}
	defer s.endRound()
	for i := range questions {
		if q := &questions[i]; q.Form.isCensus() {
			answers[i] = s.fromCensus(ctx, q)
		}
	}
	// The time only keeps further lookups from beginning, or a version that hangs would have lost nothing.
	latest := time.Now().Add(guest.TrialTime)
	var next atomic.Int64
	var workers sync.WaitGroup
	for range scratchWorkers {
		workers.Go(func() {
			for i := next.Add(1) - 1; int(i) < len(questions) && time.Now().Before(latest); i = next.Add(1) - 1 {
				if q := &questions[i]; !q.Form.isCensus() {
					answers[i], _ = lookUp(ctx, s.round.cache, q, registry.Query{MaxAge: -1, Timeout: scratchTimeout})
				}
			}
		})
	}
	workers.Wait()
	return answers
}

// count takes a census once in each round.
func (s *scratch) count(ctx context.Context, of census) counted {
	c, done := s.round.censuses[of]
	if done {
		return c
	}
	p := s.probes[of.registry]
	call := p.Watch
	if of.form == formList {
		call = p.List
	}
	var asked adapter.Census
	if ctx, c.err = s.awaitTurn(ctx, of.registry); c.err == nil {
		asked, c.err = call(ctx)
	}
	c.records = adapter.Census{}
	for name, rec := range asked {
		if local, ok := s.round.cache.LocalName(of.registry, name); ok {
			c.records[local] = rec
		}
	}
	s.round.censuses[of] = c
	return c
}

func (s *scratch) fromCensus(ctx context.Context, q *question) (a answer) {
	for _, r := range s.registries {
		if s.probes[r.Name] == nil || q.Registry != "" && q.Registry != r.Name {
			continue
		}
		c := s.count(ctx, census{r.Name, q.Form})
		rec, has := c.records[q.Name]
		failure, failed := errors.AsType[*adapter.ProbeFailure](c.err)
		switch {
		case failed:
			return answer{Outcome: fails, Registry: r.Name, Why: failure.Text}
		case errors.Is(c.err, errors.ErrUnsupported):
			return answer{Why: noSuchCall}
		case c.err != nil:
			return answer{}
		case rec != nil:
			return answer{Outcome: found, Got: served{rec}, Registry: r.Name, Basis: rec.ContentHash()}
		case has:
			return answer{Outcome: absent, Registry: r.Name, Why: "it cannot be read"}
		}
		a = answer{Outcome: absent, Why: notFound}
	}
	return a
}

// survey returns a question for each name of the lists and watches. The next fetch answers from the same calls.
func (s *scratch) survey(ctx context.Context) (questions []question) {
	if !s.beginRound(ctx) {
		return nil
	}
	for _, r := range s.registries {
		p := s.probes[r.Name]
		if p == nil {
			continue
		}
		for _, f := range []form{formList, formWatch} {
			if f == formList && p.ListsByWatch() {
				continue
			}
			for name := range s.count(ctx, census{r.Name, f}).records {
				questions = append(questions, question{Form: f, Registry: r.Name, Name: name, Kind: r.Kind})
			}
		}
	}
	slices.SortFunc(questions, func(a, b question) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Form, b.Form)) })
	return questions
}

// awaitTurn keeps a call within the rate of the node's registry. A new registry has none yet.
func (s *scratch) awaitTurn(ctx context.Context, name string) (context.Context, error) {
	if s.node.KindOf(name) == "" {
		return ctx, nil
	}
	ctx, ok := s.node.AwaitTurn(ctx, name)
	if !ok {
		return ctx, errNotAsked
	}
	return ctx, nil
}

// A probeSource is the source of an adapter for one round.
type probeSource struct {
	ctx      context.Context // of the round, since that of the cache has its own ideas of age and pace
	scratch  *scratch
	registry string

	mu        sync.Mutex // protects the fields below
	answered  bool
	unreached []error
}

// Can implements [registry.Source].
func (*probeSource) Can() registry.Capabilities { return registry.Capabilities{} }

// Lookup implements [registry.Source]. Its errors open no breaker, or one name would hide what the others get.
func (p *probeSource) Lookup(_ context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	rec, err := p.lookUp(name)
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		err = &registry.UpstreamError{Registry: p.registry, NameOnly: true, Err: err}
	}
	return rec, err
}

func (p *probeSource) lookUp(name string) (rec *registry.Record, err error) {
	if err := p.outage(); err != nil {
		return nil, err
	}
	ctx, probe := p.ctx, p.scratch.probes[p.registry]
	if !probe.OnlyPolls() { // a poll paces itself, and answers for all names
		if ctx, err = p.scratch.awaitTurn(ctx, p.registry); err != nil {
			return nil, err
		}
	}
	rec, err = probe.Lookup(ctx, name)
	p.mu.Lock()
	defer p.mu.Unlock()
	if failure, failed := errors.AsType[*adapter.ProbeFailure](err); failed && !failure.Own {
		p.unreached = append(p.unreached, err)
	} else {
		p.answered = true
	}
	return rec, err
}

// outage spares a registry further calls if it has answered none of the first ones.
func (p *probeSource) outage() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.answered && len(p.unreached) >= scratchWorkers {
		return p.unreached[0]
	}
	return nil
}

// A nodeSource stands for a registry that does not change.
type nodeSource struct {
	ctx      context.Context // of the round
	node     *cache.Cache
	registry string
	kind     registry.Kind
}

// Can implements [registry.Source].
func (nodeSource) Can() registry.Capabilities { return registry.Capabilities{} }

// Lookup implements [registry.Source].
func (n nodeSource) Lookup(_ context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	a, _ := lookUp(n.ctx, n.node, &question{Registry: n.registry, Name: name, Kind: n.kind}, registry.Query{MaxAge: -1, Timeout: liveTimeout})
	switch rec := a.Got.Record; a.Outcome {
	case found: // the cache seals what it gets, so it needs a copy
		return &registry.Record{Instances: slices.Clone(rec.Instances), Versions: slices.Clone(rec.Versions), Metadata: rec.Metadata,
			Document: rec.Document, MediaType: rec.MediaType, Tags: rec.Tags, Wishes: registry.NoWishes}, nil
	case absent:
		return nil, registry.ErrNotFound
	}
	return nil, &registry.UpstreamError{Registry: n.registry, NameOnly: true, Err: errNotAsked}
}
