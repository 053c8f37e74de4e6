package deploydetect_test

import (
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror/deploydetect"
)

// instances reads words such as a, a2 with a version, and -a for one that is not healthy.
func instances(text string) (list []deploydetect.Instance) {
	for word := range strings.FieldsSeq(text) {
		key, fails := strings.CutPrefix(word, "-")
		list = append(list, deploydetect.Instance{Key: key, Version: key[1:], Healthy: !fails})
	}
	return list
}

// Each step lasts 20 s, or an hour with "…". It has a "!" for each invalidation.
func TestOnlyAReplacementOfAllInstancesInvalidates(t *testing.T) {
	for name, steps := range map[string]string{
		"at once":                  "a b, c d!, c d…",
		"one by one":               "a b, a b c, b c, b c d, c d!…, c d e, d e, d e f, e f!…",
		"in place":                 "a1 b1, a2 b1, a2 b2!…",
		"after a pause":            "a, …, b!…",
		"after a long canary":      "a b, a b c…, c!…",
		"after scaling out":        "a, a b…, a b c, b c!, b c d, c d!…",
		"just after scaling out":   "a, a b, a b c, b c!, c d, c d!…",
		"the old ones stay listed": "a, -a b, -a b!…, b…",
		"a rollback":               "a, b!, a!…",
		"during a restart":         "a, restart, a, restart, b!",
		"some of them":             "a b, a c…, a d…",
		"scaling out and in":       "a, a b c…, a…",
		"flapping health":          "a -b, -a b…, -a -b…, a -b…",
		"flapping registrations":   "a b, a, b, …, a, b, a b…",
		"the oldest flaps":         "a, a b…, b, a b, -a b…, a b…",
		"a flap after a deploy":    "a, b c!, b, c, b c…",
	} {
		never := func() uint64 { return 0 }
		tracker, now := deploydetect.New(deploydetect.State{}, never), time.Unix(0, 0)
		for i, step := range strings.Split(steps, ", ") {
			if step == "restart" {
				tracker = deploydetect.New(tracker.State(), never)
				continue
			}
			got, end := 0, now.Add(20*time.Second)
			if strings.HasSuffix(step, "…") {
				end = now.Add(time.Hour)
			}
			for listed := instances(strings.TrimRight(step, "!…")); now.Before(end); now = now.Add(2 * time.Second) {
				if tracker.Observe(now, listed); tracker.Replaced(now) {
					got++
				}
			}
			if got != strings.Count(step, "!") {
				t.Errorf("%s: %d invalidations in step %d, %q", name, got, i, step)
			}
		}
	}
}

func TestOneInvalidationCountsForAllMembersThatHaveSeenTheDeploy(t *testing.T) {
	var purges uint64
	now := time.Unix(0, 0)
	member := func() *deploydetect.Tracker {
		m := deploydetect.New(deploydetect.State{}, func() uint64 { return purges })
		m.Observe(now, instances("a"))
		return m
	}
	prompt, late := member(), member()
	prompt.Observe(now, instances("b"))
	purges++
	late.Observe(now, instances("b"))
	if p, l := prompt.Replaced(now.Add(time.Minute)), late.Replaced(now.Add(time.Minute)); p || !l {
		t.Errorf("the prompt member invalidates: %t; the one that may have asked the old instance since: %t", p, l)
	}
}

func TestInstancesOfOneVersionDifferOnlyForAWhile(t *testing.T) {
	tracker, now, all := deploydetect.New(deploydetect.State{}, func() uint64 { return 0 }), time.Unix(0, 0), instances("a b c d2")
	tracker.Observe(now, all[:2])
	tracker.Observe(now, all)
	for i, want := range [][2]bool{{false, false}, {true, false}, {true, true}} {
		if got := [2]bool{tracker.MayDiffer(now, all[0], all[i+1]), tracker.MayDiffer(now.Add(time.Hour), all[0], all[i+1])}; got != want {
			t.Errorf("%s, at once and later: %v, want %v", all[i+1].Key, got, want)
		}
	}
}
