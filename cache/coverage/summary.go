package coverage

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/registry"
)

// Summarize adds up the reads, whose keys have been judged.
func (o *Outage) Summarize() registry.Coverage {
	o.failUnscanned()
	o.failChanged()
	var answered, absent, failing []*demand
	for _, d := range o.demands {
		switch {
		case d.reads == 0: // see thin
		case d.fails():
			failing = append(failing, d)
		case !slices.ContainsFunc(d.keys, func(k *Key) bool { return k.Cause != Absent }):
			absent = append(absent, d)
		default:
			answered = append(answered, d)
		}
	}
	counted := slices.Concat(failing, answered)
	c := registry.Coverage{Registry: o.source, Absent: sum(absent, readsOf), Requests: o.requests,
		Groups: o.groupsOf(counted), Uncounted: o.uncounted()}
	reads := sum(answered, readsOf) + sum(failing, readsOf)
	if reads < MinReads || o.span.reads < MinReads {
		c.TooFew = reads
		c.Summary = whyNoFigure(&c)
		return c
	}
	c.Reads, c.Answered = reads, sum(answered, readsOf)
	c.LastsMS, c.SpanMS = timeToLose(answered, 0.01).Milliseconds(), o.span.end.Sub(o.Moment).Milliseconds()
	lead := figure{percent: Percent(c.Answered, reads), of: allReads, basis: fmt.Sprintf("%d reads", reads), answered: answered}
	lowerTo := func(share float64) { c.Answered = min(c.Answered, uint64(math.Round(share*float64(reads)))) }
	if worst, share := o.worstKind(counted); worst != "" {
		lowerTo(share)
		lead.more = fmt.Sprintf(" A job needs its %s, although %d %% of all reads have an answer.", worst, lead.percent)
		lead.percent, lead.of = Percent(c.Answered, reads), allReads+" of "+string(worst)
	}
	if views, _ := splitViews(counted); views != nil {
		lowerTo(shareOf(views))
		lead = figureOfViews(views, lead)
	}
	c.Summary = o.sentence(lead)
	return c
}

func (k *Key) fails() bool { return k.Cause != "" && k.Cause != Absent }

func (d *demand) fails() bool { return slices.ContainsFunc(d.keys, (*Key).fails) }

// left returns how long all copies last.
func (d *demand) left() time.Duration {
	left := time.Duration(math.MaxInt64)
	for _, k := range d.keys {
		if k.Cause == "" {
			left = min(left, k.Left)
		}
	}
	return left
}

// blamed returns the keys for which the reads would have failed, or else those that have missed.
func (d *demand) blamed() []*Key {
	fails := d.fails()
	return slices.DeleteFunc(slices.Clone(d.keys), func(k *Key) bool { return fails && !k.fails() || !fails && k.misses == 0 })
}

// A groupID is equal for the reads of one group.
type groupID struct {
	cause Cause
	why   string // only of noLastCopy
}

// groupsOf puts the groups first that fail most page views.
func (o *Outage) groupsOf(all []*demand) []registry.CoverageGroup {
	byID := map[groupID][]*demand{}
	for _, d := range all {
		if d.fails() || d.misses > 0 {
			k := d.blamed()[0]
			id := groupID{cause: o.causeOf(k)}
			if id.cause == noLastCopy {
				id.why = k.whyNoCopy
			}
			byID[id] = append(byID[id], d)
		}
	}
	views, _ := splitViews(all)
	groups, lostViews := []registry.CoverageGroup{}, map[registry.CoverageGroup]uint64{}
	for id, same := range byID {
		g, lost := o.groupOf(id, same), sum(same, lostViewsOf)
		if lost > 0 {
			g.Text += fmt.Sprintf("; that fails %d %% of the page views", Percent(lost, sum(views, readsOf)))
		}
		groups, lostViews[g] = append(groups, g), lost
	}
	slices.SortStableFunc(ranked(groups), func(a, b registry.CoverageGroup) int { return cmp.Compare(lostViews[b], lostViews[a]) })
	return groups
}

func (o *Outage) groupOf(id groupID, same []*demand) registry.CoverageGroup {
	busiest := slices.MaxFunc(same, func(a, b *demand) int {
		return cmp.Or(cmp.Compare(lostViewsOf(a), lostViewsOf(b)), cmp.Compare(unansweredOf(a), unansweredOf(b)), cmp.Compare(a.misses, b.misses))
	})
	votes := ballot{}
	for _, d := range same {
		if d.fails() == busiest.fails() {
			votes[o.settingsForAll(d.blamed())] += d.reads
		}
	}
	text, remedy := id.cause.text(&busiest.blamed()[0].newest), o.remedy(votes)
	switch id.cause {
	case PastMirror:
		text, remedy = o.describeDetours(same)
	case noLastCopy:
		text += ": " + id.why
	}
	return registry.CoverageGroup{Cause: string(id.cause), Text: text, Remedy: remedy,
		Unanswered: sum(same, unansweredOf), Misses: sum(same, missesOf), Example: busiest.newest.Shown()}
}

// settingsForAll returns 0 unless each key can be helped, since a handler needs all of its fetches.
func (o *Outage) settingsForAll(keys []*Key) (all traffic.Settings) {
	for _, k := range keys {
		s := o.settingsFor(k, o.causeOf(k))
		if s == 0 {
			return 0
		}
		all |= s
	}
	return all
}

// uncounted groups the requests that are no reads. A POST would have a copy if an equal one has come before.
func (o *Outage) uncounted() (groups []registry.CoverageGroup) {
	byCause := map[Cause][]traffic.Read{}
	for _, r := range o.others {
		cause := causeOfOther(&r.Request)
		byCause[cause] = append(byCause[cause], r)
	}
	for cause, same := range byCause {
		g := registry.CoverageGroup{Cause: string(cause), Text: texts[cause]}
		byName, seen, votes := map[string]uint64{}, map[trait]bool{}, ballot{}
		for _, r := range same {
			name, t := r.Shown(), traitsOf(&r.Request).same
			g.Unanswered += r.Weight
			if byName[name] += r.Weight; byName[name] > byName[g.Example] || g.Example == "" {
				g.Example = name
			}
			var helps traffic.Settings
			if seen[t] {
				helps = r.Detail().Needs
			}
			seen[t], votes[helps] = true, votes[helps]+float64(r.Weight)
		}
		g.Remedy = o.remedy(votes)
		groups = append(groups, g)
	}
	return ranked(groups)
}

func ranked(groups []registry.CoverageGroup) []registry.CoverageGroup {
	slices.SortFunc(groups, func(a, b registry.CoverageGroup) int {
		return cmp.Or(cmp.Compare(b.Unanswered, a.Unanswered), cmp.Compare(b.Misses, a.Misses), cmp.Compare(a.Cause, b.Cause), cmp.Compare(a.Text, b.Text))
	})
	return groups
}

func readsOf(d *demand) float64  { return d.reads }
func missesOf(d *demand) float64 { return d.misses }

func unansweredOf(d *demand) float64 {
	if d.fails() {
		return d.reads
	}
	return 0
}

func total(all []*demand, count func(*demand) float64) (n float64) {
	for _, d := range all {
		n += count(d)
	}
	return n
}

func sum(all []*demand, count func(*demand) float64) uint64 {
	return uint64(math.Round(total(all, count)))
}

// timeToLose returns when more than a share of the reads has lost its copy. It sorts all.
func timeToLose(all []*demand, share float64) time.Duration {
	slices.SortFunc(all, func(a, b *demand) int { return cmp.Compare(a.left(), b.left()) })
	allowed := share * total(all, readsOf)
	for _, d := range all {
		allowed -= d.reads
		if allowed < 0 {
			return d.left()
		}
	}
	return 0
}

func whyNoFigure(c *registry.Coverage) string {
	switch {
	case c.TooFew > 0:
		return "This node has seen too few reads for a forecast."
	case c.Absent > 0:
		return "The last reads were all of names that do not exist, so there is no forecast."
	}
	return "This node has seen no reads in the last hour with its present settings, so there is no forecast."
}

// A figure is what a forecast leads with.
type figure struct {
	percent  int
	of       string
	basis    string
	answered []*demand
	more     string // further sentences
}

const allReads = "the reads"

func (o *Outage) sentence(f figure) string {
	text := fmt.Sprintf("In an outage, the cache would answer %d %% of %s", f.percent, f.of)
	if least := o.withNewAddresses(f.percent, f.answered); least < f.percent && !o.Real {
		text = fmt.Sprintf("In an outage, the cache would answer %d to %d %% of %s", least, f.percent, f.of)
		f.more += " The lower figure holds if clients come from new addresses."
	}
	basis := fmt.Sprintf(" That is based on %s in %s.", f.basis, spelled(o.now.Sub(o.Moment), ""))
	if o.Real { // the moment is not when this outage began
		text, basis = fmt.Sprintf("It is down. Judging by the last %s, the cache answers %d %%", f.basis, f.percent), ""
		if f.of != allReads {
			text += " of " + f.of
		}
	}
	lasts, halfLasts := timeToLose(f.answered, 0.01), timeToLose(f.answered, 0.5)
	if f.percent > 0 {
		text += ", for " + spelled(lasts, "more ")
	}
	if halfLasts/2 > lasts {
		text += ", and half of those for " + spelled(halfLasts, "more ")
	}
	return text + "." + basis + f.more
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

// spelled puts a word before the unit. It rounds down, so that it promises no time that is not left.
func spelled(d time.Duration, word string) string {
	const day = 24 * time.Hour
	switch {
	case d >= 3*day:
		return fmt.Sprintf("%d %sdays", d/day, word)
	case d >= 2*time.Hour:
		return fmt.Sprintf("%d %shours", d/time.Hour, word)
	case d >= 2*time.Minute:
		return fmt.Sprintf("%d %sminutes", d/time.Minute, word)
	case d >= 2*time.Second:
		return fmt.Sprintf("%d %sseconds", d/time.Second, word)
	}
	return "less than 2 seconds"
}
