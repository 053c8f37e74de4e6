package guest

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// These bound the trial of a new version before it takes over.
const (
	TrialNames = 100
	TrialTime  = 10 * time.Second
)

// A Comparison says how a new version of a plugin answers differently from the one
// that runs.
type Comparison struct {
	Kind, Name   string   // of the plugin
	Running, New string   // as [Module.Version] returns them
	Compared     int      // names for which the running version has an answer
	Requests     int      // sampled requests for which it has one
	Skipped      int      // sampled requests of a handler that need more than the cache holds
	Calls        []string // other calls of an adapter that were compared: list, watch
	Differences  []Difference
	Fields       []registry.PluginField
	Notices      []string // that only the new version of an adapter has caused
	Unanswered   bool     // names are held, but the running version has an answer for none

	Presumed  bool      // the losses rest on no request of a client
	Candidate Candidate // the new version

	running  *Module
	losses   []registry.PluginLoss
	stranger string // says that the new version is of another plugin; "": it is not, or nobody has asked
}

// NewComparison returns a comparison without differences.
func NewComparison(running *Module, next Candidate) Comparison {
	return Comparison{Kind: next.Source.Kind, Name: next.Source.Name, Running: running.Version(), New: next.Module.Version(), Candidate: next, running: running}
}

// A Difference is about one name for which the running version has an answer.
type Difference struct {
	Key          registry.Key
	Request      string // the selectors and attributes of a sampled request by their names, or one of Comparison.Calls; "": neither
	Change       Change
	Running, New string // the answers, for people
}

// A Change is what a new version does with a name.
type Change string

// The kinds of differences.
const (
	ChangeFails     Change = "fails"     // by its own fault
	ChangeUnreached Change = "unreached" // it gets no answer from the registry
	ChangeVanishes  Change = "vanishes"  // it does not find the name, denies it, or leaves no usable instance
	ChangeAdmits    Change = "admits"    // a handler lets in a request that the running version refuses
	ChangeRefuses   Change = "refuses"   // the reverse
	ChangeDiffers   Change = "differs"
)

// Measure adds the losses of finished tallies.
func (c *Comparison) Measure(tallies ...*loss.Tally) {
	for _, t := range tallies {
		c.losses = append(c.losses, t.Losses()...)
	}
}

// Measured reports whether the trial had real answers by which a loss would show.
func (c *Comparison) Measured() bool { return len(c.losses) > 0 && !c.Presumed }

// ExpectSamePlugin makes it a reason for a refusal if the two versions are of different plugins.
func (c *Comparison) ExpectSamePlugin() {
	if was, is := c.running.Manifest.Name, c.Candidate.Module.Manifest.Name; was != is {
		c.stranger = fmt.Sprintf("the new version is of another plugin: its manifest has the name %s, and that of the running one %s", is, was)
	}
}

// Refusal returns why the new version must not take over, or nil. One failure of its
// own is enough. Losses count if their share is above the default limit.
func (c *Comparison) Refusal() error {
	why := c.objection()
	if why == "" {
		return nil
	}
	hint := ""
	if c.running != nil && c.running.Same(c.Candidate.Module) { // see [Cache.KeepRefusal]
		hint = ", and otherwise take the new settings out of the file, because a restart applies them"
	} else if c.Candidate.isHandler() {
		hint = ", and otherwise put the former version back, because a restart takes the file"
	}
	if c.Kind != KindAdapter {
		hint += "; until then, clients keep the access that they have now"
	}
	return fmt.Errorf("%s; if that is meant, reload with --force (force=true in the API)%s", why, hint)
}

func (c *Comparison) objection() string {
	return cmp.Or(c.fault(), loss.Limit{}.Refusal(c.New, c.Losses()))
}

// fault returns the objection that does not depend on a limit, or "".
func (c *Comparison) fault() string {
	if failures := c.Failures(); c.stranger == "" && failures != "" {
		return fmt.Sprintf("in its trial, the new version (%s) %s", c.New, failures)
	}
	return c.stranger
}

// Failures describes those of the new version, beginning with "fails", or returns "".
func (c *Comparison) Failures() string {
	var names, requests, calls []Difference
	for _, d := range c.Differences {
		switch {
		case d.Change != ChangeFails:
		case slices.Contains(c.Calls, d.Request):
			calls = append(calls, d)
		case d.Request != "":
			requests = append(requests, d)
		case !slices.ContainsFunc(names, func(other Difference) bool { return other.Key.Name == d.Key.Name }): // a name is asked in several ways
			names = append(names, d)
		}
	}
	const some = "fails for %d of %d %s that the running one answers: %s"
	switch {
	case names != nil:
		return fmt.Sprintf(some, len(names), c.Compared, "names", examples(names))
	case requests != nil:
		return fmt.Sprintf(some, len(requests), c.Requests, "requests", examples(requests))
	case calls != nil:
		return "fails in a call that works in the running one: " + examples(calls)
	}
	return ""
}

// Losses returns what the tallies have measured. It never returns nil, which stands for a release that measures none.
func (c *Comparison) Losses() []registry.PluginLoss {
	list := make([]registry.PluginLoss, len(c.losses))
	for i, l := range c.losses {
		l.Presumed, l.Examples = c.Presumed, outbound.Redact(l.Examples)
		list[i] = l
	}
	return list
}

// longestShown bounds the text of a difference. An error has its remedy at its end, so it must fit.
const longestShown = 600

// examples describes the first differences of a list, and gives a cause that repeats only once.
func examples(list []Difference) string {
	const most = 3
	var texts []string
	for i, d := range list[:min(len(list), most)] {
		if i > 0 && d.Change == ChangeFails && registry.SameCause(d.New, d.Key.Name, list[i-1].New, list[i-1].Key.Name) {
			d.New = "likewise"
		}
		texts = append(texts, fmt.Sprintf("%s (%.*s)", cmp.Or(d.Key.Name, d.Request), longestShown, d.New))
	}
	if len(list) > most {
		texts = append(texts, "…")
	}
	return strings.Join(texts, ", ")
}

// Warning says what an operator must know of a new version that takes over, or is "".
func (c *Comparison) Warning() string {
	_, loses := loss.Warning(c.Losses())
	parts := append([]string{loses, c.access()}, c.Notices...)
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "; ")
}

// access says whom the new version of a handler admits or refuses unlike the running one, and what the trial cannot know, or is "".
func (c *Comparison) access() string {
	var parts []string
	for _, is := range [][2]Change{{ChangeAdmits, ChangeRefuses}, {ChangeRefuses, ChangeAdmits}} {
		if list := slices.DeleteFunc(slices.Clone(c.Differences), func(d Difference) bool { return d.Change != is[0] }); len(list) > 0 {
			parts = append(parts, fmt.Sprintf("the new version %s %d of %d sampled requests, which the former one %s: %s", is[0], len(list), c.Requests, is[1], examples(list)))
		}
	}
	if c.Skipped > 0 {
		parts = append(parts, fmt.Sprintf("%d of %d sampled requests were not tried, because they need a fetch that the cache cannot answer; check the new version yourself", c.Skipped, c.Skipped+c.Requests))
	}
	return outbound.Redact(strings.Join(parts, "; "))
}

// Log writes a line that sums the comparison up, and one for each kind of warning.
func (c *Comparison) Log(to *slog.Logger) {
	to.Info("plugins: a new version was tried", c.Kind, c.Name, "version", c.New, "names", c.Compared, "differences", len(c.Differences), "examples", examples(c.Differences))
	if _, loses := loss.Warning(c.Losses()); loses != "" {
		to.Warn("plugins: a new version loses answers", c.Kind, c.Name, "version", c.New, "loss", loses)
	}
	if warning := c.access(); warning != "" {
		to.Warn("plugins: a new version may change who is admitted", KindHandler, c.Name, "version", c.New, "change", warning)
	}
}
