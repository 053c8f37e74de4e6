package trial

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

// A judged is a question with the verdict that counts for it.
type judged struct {
	*question
	*verdict
}

// verdicts returns those that say something about the changes. With doubts, a difference counts that has
// not shown often enough yet.
func (c *comparison) verdicts(withDoubts bool) (list []judged) {
	for _, t := range c.trials {
		v := t.settled
		switch {
		case t.doubt == nil:
		case withDoubts:
			v = t.doubt.least
		case !v.compared: // it counts as kept so far, or the first loss that is certain would be all answers
			v = &verdict{was: t.last.was, is: t.last.was, compared: true}
		}
		if v.compared {
			list = append(list, judged{&t.question, v})
		}
	}
	return list
}

// doubted returns the age of the oldest loss that is not certain yet.
func (c *comparison) doubted() (age time.Duration) {
	for _, t := range c.trials {
		if t.doubt != nil && t.doubt.least.loses() {
			age = max(age, time.Since(t.doubt.began))
		}
	}
	return age
}

// droppedCalls returns a difference for a list or a watch that the new version of an adapter lacks. Lookups
// may do without these, so that is no loss.
func (c *comparison) droppedCalls(of *change) (list []guest.Difference) {
	for _, call := range []form{formList, formWatch} {
		isDropped := slices.ContainsFunc(c.trials, func(t *trial) bool {
			return t.Form == call && t.last.is.Why == noSuchCall && slices.Contains(of.Registries, t.last.was.Registry)
		})
		if isDropped {
			list = append(list, guest.Difference{Key: registry.Key{Registry: of.Name}, Request: string(call), Change: guest.ChangeDiffers, Running: "it has one", New: noSuchCall})
		}
	}
	return list
}

// blame returns the change that explains a verdict best, or nil if none concerns it.
func (list changes) blame(j judged) *change {
	adapter := list.adapterOf(j.was.Registry, j.is.Registry, j.Registry)
	filter := list.filterOf(slices.Concat([]string{j.is.Filter}, j.is.Filters, j.was.Filters)...)
	if j.is.Basis == 0 || j.is.Selected < j.was.Selected { // the filters have had less to choose from
		return cmp.Or(adapter, filter)
	}
	return cmp.Or(filter, adapter)
}

// A report sums up the verdicts for one change.
type report struct {
	*guest.Comparison
	change  *change
	tallies map[string]*loss.Tally // by their units
	fields  []registry.PluginField
	counted int // the answers whose fields are compared

	hasRequests bool
	hasUnheld   bool
	names       map[string]bool // that are compared as whole records, or through the filters
}

// sumUp adds the verdicts that concern one of the changes to out.
func (list changes) sumUp(out *guest.Comparison, c *change, all []judged) {
	r := &report{Comparison: out, change: c, tallies: map[string]*loss.Tally{}, names: map[string]bool{}}
	mine := slices.DeleteFunc(slices.Clone(all), func(j judged) bool { return !list.concerns(c, j) })
	for _, j := range mine {
		r.hasRequests = r.hasRequests || j.Form == formRequest && !j.was.isEmpty()
		r.hasUnheld = r.hasUnheld || j.Unheld
		failsPlainly := j.is.Outcome == fails && j.shape() == "" // that is reported as a failure for the name
		if j.Form == formRecord || j.Form == formName || failsPlainly {
			r.names[j.Name] = r.names[j.Name] || j.was.Outcome == found || j.is.Outcome == fails
		}
	}
	for _, j := range mine {
		if list.blame(j).entry != c.entry {
			j.verdict = &verdict{was: j.was, is: j.was, compared: true}
		}
		r.count(j)
		r.describe(j)
	}
	if !c.isAdapter() {
		r.countUncovered(all)
	}
	for _, isCompared := range r.names {
		if isCompared {
			r.Compared++
		}
	}
	for _, unit := range slices.Sorted(maps.Keys(r.tallies)) {
		r.Measure(r.tallies[unit])
	}
	for _, f := range r.fields {
		f.Of = r.counted
		r.Fields = append(r.Fields, f)
	}
	slices.Sort(r.Calls)
}

func (list changes) concerns(c *change, j judged) bool {
	if !c.isAdapter() {
		return slices.Contains(j.was.Filters, c.Name) || slices.Contains(j.is.Filters, c.Name)
	}
	adapter := list.adapterOf(j.was.Registry, j.is.Registry, j.Registry)
	return adapter != nil && adapter.entry == c.entry
}

func (r *report) tally(unit, call string) *loss.Tally {
	if r.tallies[call+unit] == nil {
		r.tallies[call+unit] = &loss.Tally{Unit: unit, Call: call, MayDrop: !r.change.isAdapter()}
	}
	return r.tallies[call+unit]
}

// talliesOf returns those in which an answer counts. Each kind of request has its own, since a
// version may take all from the clients that select by a tag, however few they are.
func (r *report) talliesOf(j judged) []*loss.Tally {
	one := func(unit, call string) []*loss.Tally { return []*loss.Tally{r.tally(unit, call)} }
	switch shape := j.shape(); {
	case j.Form.isCensus():
		return one("names", shape)
	case j.Form == formRequest && shape == "":
		return one("plain requests", "")
	case j.Form == formRequest:
		return one("requests with "+shape, "")
	case j.Form == formRecord && j.Unheld:
		return one("held and listed names", "")
	case j.Form == formRecord && !r.hasUnheld:
		return one("names", "")
	case j.Form == formRecord: // the held names count alone too, so that the others hide no loss
		return append(one("names", ""), r.tally("held and listed names", ""))
	case j.is.Audience == everybody && (j.was.Audience == everybody || !r.hasRequests):
		if r.change.isAdapter() {
			return one("names through the filters", "")
		}
		return one("names", "")
	case r.isPresumed(j):
		r.Presumed = true
		return one("names", "")
	}
	return nil
}

// isPresumed reports whether a name stands in for the requests that a node has not seen, as on a parent of leaves.
// A filter's job is to hide things from plain requests. So that needs a sign that it now hides them from everybody.
func (r *report) isPresumed(j judged) bool {
	return !r.hasRequests && slices.Contains(j.was.Filters, r.change.Name) && !r.change.isAdapter() &&
		j.is.Audience == presumably && j.was.Audience != closed
}

func (r *report) count(j judged) {
	if j.was.isEmpty() && j.is.Outcome != fails {
		return
	}
	if j.Form == formRequest {
		r.Requests++
	}
	if j.Form.isCensus() && !slices.Contains(r.Calls, j.shape()) {
		r.Calls = append(r.Calls, j.shape())
	}
	if j.is.Outcome == fails { // that is a refusal by itself
		return
	}
	for _, t := range r.talliesOf(j) {
		switch {
		case j.is.Outcome == found && (j.was.Exposed || !j.is.Exposed):
			t.Add(j.Name, j.was.Got.Record, j.is.Got.Record)
		case j.loses():
			t.AddFailure(j.Name, j.was.Got.Record, j.is.String())
		default:
			t.Add(j.Name, j.was.Got.Record, j.was.Got.Record)
		}
	}
}

// countUncovered lets the other names of a registry count as kept if a filter covers more of its names
// than before, since to empty a few of them may be the reason.
func (r *report) countUncovered(all []judged) {
	widened := map[string]bool{}
	for _, j := range all {
		if slices.Contains(j.is.Filters, r.change.Name) && !slices.Contains(j.was.Filters, r.change.Name) {
			widened[j.was.Registry] = true
		}
	}
	for _, j := range all {
		covered := slices.Contains(j.is.Filters, r.change.Name) || slices.Contains(j.was.Filters, r.change.Name)
		if !covered && widened[j.was.Registry] && !j.was.isEmpty() && (j.Form == formName || j.Form == formRequest) {
			for _, t := range r.talliesOf(j) {
				t.Add(j.Name, j.was.Got.Record, j.was.Got.Record)
			}
		}
	}
}

// describe adds the differences of a verdict.
func (r *report) describe(j judged) {
	// A record shows all that an adapter has changed, so other questions about its name add only what they lose.
	repeats := r.change.isAdapter() && j.Form != formRecord && r.names[j.Name]
	if !repeats && j.Form != formList {
		r.countFields(j)
	}
	if len(j.fields) == 0 || repeats && !j.loses() {
		return
	}
	d := guest.Difference{Key: registry.Key{Registry: cmp.Or(j.was.Registry, j.is.Registry), Name: j.Name}, Request: j.shape(), Change: guest.ChangeDiffers}
	var inWas, inIs []string
	for _, f := range j.fields {
		inWas, inIs = append(inWas, f.was), append(inIs, f.is)
	}
	d.Running, d.New = strings.Join(inWas, "; "), strings.Join(inIs, "; ")
	switch {
	case j.is.Outcome == fails:
		d.Change = guest.ChangeFails
	case j.is.Outcome == unreached:
		d.Change = guest.ChangeUnreached
	case j.lost.Gone && len(r.talliesOf(j)) > 0:
		d.Change = guest.ChangeVanishes
		if j.is.Outcome == found && !j.is.Exposed { // its instances alone do not show why
			d.Running, d.New = j.was.String(), j.lost.String()
		}
	}
	if j.Form == formList && j.was.Outcome == found {
		d.Running = "listed"
	} else if j.Form == formList {
		d.New = "listed"
	}
	if j.Form.isCensus() && d.Change == guest.ChangeFails { // the whole call has failed
		d.Key.Name, d.Running = "", "it works"
	}
	isRepeated := (d.Request == "" || d.Key.Name == "") && slices.Contains(r.Differences, d)
	if !isRepeated {
		r.Differences = append(r.Differences, d)
	}
}

func (r *report) countFields(j judged) {
	if j.was.Outcome != found || j.is.Outcome != found {
		return
	}
	r.counted++
	for _, d := range j.fields {
		if d.field == wholeAnswer {
			continue
		}
		f := find(r.fields, func(f *registry.PluginField) bool { return f.Field == d.field })
		if f == nil {
			r.fields = append(r.fields, registry.PluginField{Field: d.field, Example: j.Name + ": " + d.was + ", and then " + d.is})
			f = &r.fields[len(r.fields)-1]
		}
		f.Changed++
	}
}
