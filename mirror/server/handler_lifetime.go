package server

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/headers"
)

// Two things that a handler may read change with time alone: the clock, and whether an input is stale. Neither
// is a step in the tree of kept results. The result at the end of a walk says whether it still holds.

// maxVerdictAge bounds the harm of a wrong unit in a guard's time, and of what it has read where the node
// cannot see, such as keys in a global variable.
const maxVerdictAge = 5 * time.Minute

// terms say for how long a kept result holds while its reads are the same.
type terms struct {
	began    time.Time     // its call
	lifetime time.Duration // 0: it has not read the clock
	seen     []staleness   // of the inputs for which the handler has asked that
}

type staleness struct {
	input int // its place
	stale bool
}

// Stale implements [web.Staleness].
func (in *input) Stale() bool {
	in.askedStale.Store(true)
	return in.isStale()
}

func (in *input) isStale() bool { return in.outcome == traffic.Stale }

// termsOf returns those of a call's result.
func (k *call) termsOf(made *web.Result, inputs []*input) terms {
	t := terms{began: k.began}
	if made.Verdict != nil {
		t.lifetime = maxVerdictAge
	} else if made.Volatile {
		t.lifetime = k.statedLifetime(made, inputs)
	}
	for i, in := range inputs {
		if in.askedStale.Load() {
			t.seen = append(t.seen, staleness{i, in.isStale()})
		}
	}
	return t
}

// statedLifetime returns the s-maxage of a result, or 0. With that, a handler lets any shared cache repeat the response.
// But a time that an input or the client has given too may only have been passed on, as by a guard whose ticket ends sooner.
// max-age says too little: guards give it to the one client that they have let in.
func (k *call) statedLifetime(made *web.Result, inputs []*input) time.Duration {
	said := headers.ParseCacheControl(made.Header["Cache-Control"])
	saysTheSame := func(lines []string) bool { return headers.ParseCacheControl(lines).SMaxAge == said.SMaxAge }
	passedOn := saysTheSame(k.fields.Values("Cache-Control")) || slices.ContainsFunc(inputs, func(in *input) bool { return saysTheSame(in.Header["Cache-Control"]) })
	if passedOn || said.Private || said.NoStore || said.NoCache {
		return 0
	}
	return said.SMaxAge.Value
}

// age returns how much of its lifetime the result has used up.
func (t *terms) age() time.Duration {
	if t.lifetime == 0 {
		return 0
	}
	return time.Since(t.began)
}

func (r *result) expired() bool {
	if r.lifetime == 0 {
		return false
	}
	now := time.Now()
	return now.Sub(r.began) >= r.lifetime || r.verdict != nil && r.verdict.endedAt(now)
}

// holdFor reports whether the inputs are as stale or fresh as the handler has seen them.
func (t *terms) holdFor(inputs []*input) bool {
	return !slices.ContainsFunc(t.seen, func(s staleness) bool { return inputs[s.input].isStale() != s.stale })
}
