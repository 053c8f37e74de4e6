package rollout

import "github.com/edgecache/edgecache/registry"

// rose reports whether a version fails so much more than an earlier one that it must go.
func rose(now, before registry.PluginCounts) bool {
	return exceeds(now, before, 2, min(3, (now.Calls+1)/2))
}

// failsMore reports whether a version fails more than an earlier one at all.
func failsMore(now, before registry.PluginCounts) bool { return exceeds(now, before, 1, 1) }

// exceeds reports whether least calls have failed, and their share is more than factor times
// that of before. A version's own failures are also judged apart, or a past outage of the
// registry would hide them.
func exceeds(now, before registry.PluginCounts, factor float64, least uint64) bool {
	more := func(failed, failedBefore uint64) bool {
		expected := float64(now.Calls) * float64(failedBefore) / float64(max(before.Calls, failedBefore, 1))
		return float64(failed) > factor*expected && failed >= least
	}
	return more(now.Failed, before.Failed) || more(now.Own, before.Own)
}
