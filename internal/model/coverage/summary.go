package coverage

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// Summarize adds up the keys of a source, whose copies have been judged.
func Summarize(source string, keys []*Key) registry.Coverage {
	var answered, absent, failing []*Key
	for _, k := range keys {
		switch {
		case k.reads == 0: // see Thin
		case k.Cause == Absent:
			absent = append(absent, k)
		case k.Cause != "":
			failing = append(failing, k)
		default:
			answered = append(answered, k)
		}
	}
	byCause := map[Cause][]*Key{}
	for _, k := range slices.Concat(failing, answered) {
		if k.Cause != "" || k.misses > 0 {
			byCause[k.group()] = append(byCause[k.group()], k)
		}
	}
	c := registry.Coverage{Registry: source, Answered: sum(answered, readsOf), Absent: sum(absent, readsOf), Groups: []registry.CoverageGroup{}}
	c.Reads = c.Answered + sum(failing, readsOf)
	lasts := timeToLose(answered, 0.01)
	c.LastsMS, c.Summary = lasts.Milliseconds(), sentence(&c, lasts, timeToLose(answered, 0.5))
	for cause, same := range byCause {
		c.Groups = append(c.Groups, groupOf(cause, same))
	}
	slices.SortFunc(c.Groups, func(a, b registry.CoverageGroup) int {
		return cmp.Or(cmp.Compare(b.Unanswered, a.Unanswered), cmp.Compare(b.Misses, a.Misses), cmp.Compare(a.Cause, b.Cause))
	})
	return c
}

// group says why the reads would fail, or else why they were no hits.
func (k *Key) group() Cause {
	onlyOnce := k.misses < 1.5*k.reads/float64(k.samples)
	switch {
	case k.Cause != "" && k.HasFailed() && k.newest.Reason == string(mirror.ReasonStatus): // the origin's own error
		return Failed
	case k.newest.Reason != "":
		return Cause(k.newest.Reason)
	case k.Cause != "":
		return k.Cause
	case k.NoTTL:
		return noTTL
	case k.wasNew && onlyOnce:
		return firstRead
	case k.MaxAge >= 0 && k.newest.URL:
		return noCache
	case k.MaxAge >= 0:
		return MaxAge
	}
	return notFresh
}

func groupOf(cause Cause, keys []*Key) registry.CoverageGroup {
	busiest := slices.MaxFunc(keys, func(a, b *Key) int {
		return cmp.Or(cmp.Compare(unansweredOf(a), unansweredOf(b)), cmp.Compare(a.misses, b.misses))
	})
	why := explanations[cause]
	return registry.CoverageGroup{Cause: string(cause), Text: cmp.Or(why.text, "the request passes the cache"), Remedy: why.remedy,
		Unanswered: sum(keys, unansweredOf), Misses: sum(keys, missesOf), Example: busiest.newest.Shown()}
}

func readsOf(k *Key) float64  { return k.reads }
func missesOf(k *Key) float64 { return k.misses }

func unansweredOf(k *Key) float64 {
	if k.Cause == "" {
		return 0
	}
	return k.reads
}

func sum(keys []*Key, count func(*Key) float64) uint64 {
	var total float64
	for _, k := range keys {
		total += count(k)
	}
	return uint64(math.Round(total))
}

// timeToLose returns when more than a share of the reads has lost its copy. It sorts keys.
func timeToLose(keys []*Key, share float64) time.Duration {
	slices.SortFunc(keys, func(a, b *Key) int { return cmp.Compare(a.Left, b.Left) })
	allowed := share * float64(sum(keys, readsOf))
	for _, k := range keys {
		allowed -= k.reads
		if allowed < 0 {
			return k.Left
		}
	}
	return 0
}

func sentence(c *registry.Coverage, lasts, halfLasts time.Duration) string {
	switch {
	case c.Reads == 0 && c.Absent > 0:
		return "The last hour's reads were all of names that do not exist, so there is no forecast."
	case c.Reads == 0:
		return "This node has seen no reads in the last hour, so there is no forecast."
	}
	text := fmt.Sprintf("If it failed now, %d %% of the last hour's reads would be answered", Percent(c.Answered, c.Reads))
	if c.Answered > 0 {
		text += ", for " + more(lasts)
	}
	if halfLasts/2 > lasts {
		text += ", and half of those for " + more(halfLasts)
	}
	return text + "."
}

// Percent rounds a share, but returns 0 only for none, and 100 only for all.
func Percent(part, whole uint64) int {
	switch {
	case part == 0:
		return 0
	case part >= whole:
		return 100
	}
	return min(max(int(math.Round(100*float64(part)/float64(whole))), 1), 99)
}

// more rounds down, so that it promises no time that is not left.
func more(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 3*day:
		return fmt.Sprintf("%d more days", d/day)
	case d >= 2*time.Hour:
		return fmt.Sprintf("%d more hours", d/time.Hour)
	case d >= 2*time.Minute:
		return fmt.Sprintf("%d more minutes", d/time.Minute)
	case d >= 2*time.Second:
		return fmt.Sprintf("%d more seconds", d/time.Second)
	}
	return "less than 2 seconds"
}
