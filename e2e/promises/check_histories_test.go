//go:build linux

package promises_test

import (
	"slices"
	"strings"
	"testing"
	"time"
)

const second = time.Second

var web = key{name: "n00"}

// sample returns a history in which n00 has version 1 from second 0, and version 2
// from second 10. A watch brings changes at once.
func sample(a answer) *history {
	return &history{
		promises: map[string]promise{"edge": {lists: 30 * second, freshFor: time.Minute}},
		writes:   map[key][]write{web: {{span{0, 0}, 1}, {span{10 * second, 10 * second}, 2}}},
		answers:  []answer{a},
	}
}

func gave(version int, at time.Duration, c claim, age time.Duration) answer {
	return answer{span: span{at, at}, node: "edge", protocol: "lookup", asked: web, got: stamp{web, version}, claim: c, age: age}
}

func invalidatedAt(at time.Duration, hard bool, node string) func(*history) {
	return func(h *history) {
		h.invalidations = []invalidation{{span{at, at + second/10}, hard, []string{web.name}, []string{node}}}
	}
}

func stalledIn(from, to time.Duration) func(*history) {
	return func(h *history) { h.stalls = []span{{from, to}, {from, to}} } // two probes see the same stall
}

func allowed(node string, to, extra time.Duration) func(*history) {
	return func(h *history) { h.leeways = []leeway{{span{9 * second, to}, node, extra}} }
}

func thenWritten(at time.Duration, version int) func(*history) {
	return func(h *history) { h.writes[web] = append(h.writes[web], write{span{at, at}, version}) }
}

var verdicts = []struct {
	name   string
	answer answer
	change func(h *history)
	want   demand
}{
	{"the newest version", gave(2, 20*second, fresh, 0), nil, 0},
	{"an old version with its true age", gave(1, 20*second, stale, 10*second), nil, 0},
	{"an old version that looks young", gave(1, 20*second, stale, second), nil, trueAge},
	{"an age in whole seconds", gave(1, 20*second, stale, 8*second), func(h *history) { h.answers[0].rounding = second }, 0},
	{"a version before it was written", gave(2, 5*second, fresh, 0), nil, trueAge},
	{"a version while it is written", gave(2, 5*second, fresh, 0), func(h *history) { h.writes[web][1].from = 4 * second }, 0},
	{"an old version while the write lasts", gave(1, 20*second, fresh, 0), func(h *history) { h.writes[web][1].to = 21 * second }, 0},
	{"the content of another name", gave(2, 20*second, fresh, 0), func(h *history) { h.answers[0].got.key.colour = "green-" }, trueAge},
	{"no such name, though there always was", gave(0, 20*second, silent, unknownAge), nil, trueAge},
	{"no such name after a removal", gave(0, 20*second, silent, 0), thenWritten(15*second, 0), 0},
	{"a version that was restored", gave(1, 30*second, fresh, 0), thenWritten(25*second, 1), 0},
	{"a version before it was restored", gave(1, 20*second, stale, 0), thenWritten(25*second, 1), trueAge},
	{"a reader that stalled with an answer in hand", gave(1, 9*second, fresh, 0), func(h *history) { h.answers[0].to = time.Minute }, 0},

	{"a change on its way", gave(1, 11*second, fresh, 5*second), nil, 0},
	{"a lost watch", gave(1, 14*second, fresh, 14*second), nil, trulyFresh},
	{"a lost watch in a stream", gave(1, 14*second, silent, unknownAge), nil, trulyFresh},
	{"fresh beyond its time", gave(2, 100*second, fresh, 90*second), nil, trulyFresh},
	{"a poll that is not due", gave(1, 14*second, fresh, 5*second), func(h *history) { h.promises["edge"] = promise{arrival: 5 * second, freshFor: time.Minute} }, 0},
	{"a watch on a machine that stalled", gave(1, 14*second, fresh, 0), stalledIn(10*second, 10900*time.Millisecond), 0},
	{"a watch long after a short stall", gave(1, 16*second, fresh, 16*second), stalledIn(10*second, 10900*time.Millisecond), trulyFresh},
	{"a handover after a long stall", gave(1, 20*second, fresh, 20*second), stalledIn(5*second, 7*second), 0},
	{"a stall that came later", gave(1, 14*second, fresh, 14*second), stalledIn(15*second, 30*second), trulyFresh},
	{"a handover", gave(1, 20*second, fresh, 20*second), allowed("", forever, handover), 0},
	{"a handover that takes too long", gave(1, 23*second, fresh, 23*second), allowed("", forever, handover), trulyFresh},
	{"an outage", gave(1, 40*second, fresh, 40*second), allowed("edge", forever, forever), 0},
	{"an outage of another node", gave(1, 40*second, fresh, 40*second), allowed("other", forever, forever), trulyFresh},
	{"an outage that is over", gave(1, 40*second, fresh, 40*second), allowed("", 30*second, forever), trulyFresh},
	{"an outage that resets the age", gave(1, 40*second, fresh, second), allowed("", forever, forever), trueAge},
	{"an outage longer than an answer without an age is fresh", gave(1, 80*second, fresh, unknownAge), allowed("", forever, forever), trueAge},

	{"fresh after an invalidation", gave(1, 11*second, fresh, 5*second), invalidatedAt(10500*time.Millisecond, false, "edge"), invalidated},
	{"stale after an invalidation", gave(1, 20*second, stale, 15*second), invalidatedAt(11*second, false, "edge"), 0},
	{"stale after a hard invalidation", gave(1, 20*second, stale, 15*second), invalidatedAt(11*second, true, "edge"), invalidated},
	{"before the acknowledgement", gave(1, 20*second, stale, 15*second), invalidatedAt(20*second, true, "edge"), 0},
	{"at a node that did not confirm", gave(1, 20*second, stale, 15*second), invalidatedAt(11*second, true, "other"), 0},
	{"fetched again after an invalidation", gave(1, 20*second, stale, 15*second), invalidatedAt(4*second, true, "edge"), 0},
}

func TestTheCheckerJudgesHistories(t *testing.T) {
	for _, c := range verdicts {
		h := sample(c.answer)
		if c.change != nil {
			c.change(h)
		}
		got, why := demand(0), ""
		if found := h.judge(h.answers, nil); len(found) > 0 {
			got, why = found[0].demand, h.explain(found[0])
		}
		if got != c.want {
			t.Errorf("%s breaks demand %d, want %d\n%s", c.name, got, c.want, why)
		}
	}
}

func TestAStampIsFoundInAnyText(t *testing.T) {
	for _, k := range stamped {
		want := []stamp{{k, 1}, {k, 249}, {k, 250}, {k, 60_000}}
		var body strings.Builder
		for _, s := range want {
			body.WriteString(text(card("127.0.0.1", s.address())))
		}
		if got := stampsIn([]byte(body.String())); !slices.Equal(got, want) {
			t.Errorf("found %v, want %v", got, want)
		}
	}
}

func TestSecretsAndHiddenNamesAreLeaks(t *testing.T) {
	for _, c := range []struct {
		output          string
		limited, isLeak bool
	}{
		{"dial http://edgecache:" + secretOf(1) + "@127.0.0.1", false, true},
		{text(record("green-"+hiddenName, "127.0.0.2")), true, true},
		{stamp{key{"blue-", hiddenName}, 1}.address(), true, true},
		{hiddenName, false, false},
		{text(record(web.name, stamp{web, 1}.address())), true, false},
	} {
		if got := leak([]byte(c.output), c.limited); (got != "") != c.isLeak {
			t.Errorf("in %s, a limited reader being %t, the leak is %q", c.output, c.limited, got)
		}
	}
}

func TestTheCheckerComparesAnswers(t *testing.T) {
	at := func(node string, a answer) answer {
		a.node = node
		return a
	}
	old, older := gave(2, 20*second, stale, 5*second), gave(2, 22*second, stale, 7*second)
	rounded := gave(2, 22*second, stale, 6*second)
	rounded.rounding = second
	for _, c := range []struct {
		name          string
		event         event
		before, after []answer
		stalls        []span
		violates      bool
	}{
		{"the same verdict", restart, []answer{old}, []answer{older}, nil, false},
		{"fresh turns stale", restart, []answer{gave(2, 20*second, fresh, 5*second)}, []answer{older}, nil, false},
		{"stale turns fresh", restart, []answer{old}, []answer{gave(2, 22*second, fresh, 7*second)}, nil, true},
		{"stale turns fresh after a long stall", restart, []answer{old}, []answer{gave(2, 22*second, fresh, 7*second)}, []span{{15 * second, 19 * second}}, false},
		{"an age stands still", restart, []answer{old}, []answer{gave(2, 22*second, stale, 5*second)}, nil, true},
		{"an age in whole seconds", restart, []answer{old}, []answer{rounded}, nil, false},
		{"the younger answer of a peer", restart, []answer{old, at("peer", gave(2, 20*second, fresh, 0))}, []answer{gave(2, 22*second, fresh, 2*second)}, nil, false},
		{"refused turns served", restart, nil, []answer{older}, nil, true},
		{"refused turns served on a release", restart, nil, []answer{at("peer", older)}, nil, false},
		{"a crash loses an entry", restart, []answer{old}, nil, nil, false},
		{"a reload loses an entry", unchangedReload, []answer{old}, []answer{at("peer", older)}, nil, true},
		{"a reload keeps an entry", unchangedReload, []answer{old}, []answer{older}, nil, false},
	} {
		h := sample(old)
		h.comparisons = []comparison{{c.event, snapshot{span{20 * second, 20 * second}, c.before}, snapshot{span{22 * second, 22 * second}, c.after}, []string{"edge"}}}
		if found := h.judge(nil, c.stalls); len(found) > 0 != c.violates {
			t.Errorf("%s: the violations are %v", c.name, found)
		}
	}
}
