package silence_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/base/silence"
)

func TestAWaitCountsFromTheStartOfTheSilence(t *testing.T) {
	const s, now, brief, whole = time.Second, 100 * time.Second, 1500 * time.Millisecond, silence.DefaultTimeout
	type meter = *silence.Meter
	inVain := func(m meter, from, to time.Duration) { m.Unanswered(now+to, m.Begin(now+from)) }
	for _, row := range []struct {
		name   string
		before func(meter)
		want   time.Duration
	}{
		{"it is the first call", func(meter) {}, whole},
		{"another has waited for 2 s", func(m meter) { m.Begin(now - 2*s) }, 3 * s},
		{"another has waited for long", func(m meter) { m.Begin(now - 60*s) }, brief},
		{"a third was answered since", func(m meter) { m.Begin(now - 9*s); m.Answered(now-s, m.Begin(now-s)) }, whole},
		{"a call times out that hung alone", func(m meter) { c := m.Begin(now - 9*s); m.Heard(now - 8*s); m.Unanswered(now, c) }, whole},
		{"a call has timed out", func(m meter) { inVain(m, -40*s, -10*s) }, brief},
		{"that was long ago", func(m meter) { inVain(m, -60*s, -30*s) }, whole},
		{"an answer has followed", func(m meter) { inVain(m, -40*s, -10*s); m.Heard(now - s) }, whole},
		{"an older answer comes by a peer", func(m meter) { inVain(m, -40*s, -10*s); m.Heard(now - 50*s) }, brief},
		{"two clients gave up after 1 s each", func(m meter) { inVain(m, -20*s, -19*s); inVain(m, -9*s, -8*s) }, 3 * s},
		{"they waited side by side", func(m meter) { c := m.Begin(now - s); inVain(m, -s, 0); m.Unanswered(now, c) }, 4 * s},
		{"a call has failed quickly", func(m meter) { inVain(m, -s/2, 0) }, whole},
		{"a call is forgotten", func(m meter) { m.Forget(m.Begin(now - 9*s)) }, whole},
		{"a peer has waited in vain", func(m meter) { m.Hint(now, whole) }, brief},
		{"this node has just had an answer", func(m meter) { m.Heard(now - s); m.Hint(now, whole) }, 4 * s},
		{"the upstream usually takes 3 s", func(m meter) { m.Answered(3*s, m.Begin(0)); m.Begin(now - 9*s) }, 3600 * time.Millisecond},
		{"it usually outlasts the patience", func(m meter) { m.Answered(9*s, m.Begin(0)); m.Begin(now - 9*s) }, whole},
	} {
		var m silence.Meter
		row.before(&m)
		w, end := silence.Wait{Began: m.Begin(now).Began, Timeout: whole, Brief: silence.Brief(m.Usual())}, now
		for m.Next(end, w) > 0 {
			end += m.Next(end, w)
		}
		if end-now != row.want {
			t.Errorf("%s: it waits %s, want %s", row.name, end-now, row.want)
		}
	}
}
