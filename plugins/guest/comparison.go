package guest

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// These bound the trial of a new version before it takes over.
const (
	TrialNames = 100
	TrialTime  = 10 * time.Second
)

// Held is what a node holds, on which new versions of plugins are tried. The cache
// implements it.
type Held interface {
	// Sample returns up to n records whose keys are wanted.
	Sample(n int, wanted func(registry.Key) bool) []*registry.Record
	// AwaitTurn waits until a registry may be called, and returns the context for
	// the call. It returns false if the registry is down, or ctx leaves no time.
	AwaitTurn(ctx context.Context, registryName string) (call context.Context, ok bool)
}

// A Comparison says how a new version of a plugin answers differently from the one
// that runs.
type Comparison struct {
	Kind, Name   string   // of the plugin
	Running, New string   // as [Module.Version] returns them
	Compared     int      // names for which the running version has an answer
	Requests     int      // sampled requests for which it has one
	Calls        []string // other calls of an adapter that were compared: list, watch
	Differences  []Difference
	Unanswered   bool // names are held, but the running version has an answer for none
	Unsteady     bool // the running version has failed too, so the registry may be to blame for failures of the new one
}

// A Difference is about one name for which the running version has an answer.
type Difference struct {
	Key          registry.Key
	Request      string // the attributes of a sampled request by their names, or one of Comparison.Calls; "": neither
	Change       Change
	Running, New string // the answers, for people
}

// A Change is what a new version does with a name.
type Change string

// The kinds of differences.
const (
	ChangeFails     Change = "fails"     // by its own fault
	ChangeUnreached Change = "unreached" // it gets no answer from the registry
	ChangeVanishes  Change = "vanishes"  // it does not find the name, denies it, or leaves no instance
	ChangeDiffers   Change = "differs"
)

// Refusal returns why the new version must not take over, or nil. One failure of its
// own is enough. A registry may lose a name or fail a call at any time, so such
// differences count only if they concern nearly all names.
func (c *Comparison) Refusal() error {
	if why := c.objection(); why != "" {
		return fmt.Errorf("%s; if that is meant, POST the reload with ?force=true", why)
	}
	return nil
}

func (c *Comparison) objection() string {
	losses := []Change{ChangeVanishes, ChangeUnreached}
	if c.Unsteady {
		losses = losses[:1]
	}
	others, what := c.Requests, "requests"
	if len(c.Calls) > 0 {
		others, what = len(c.Calls), "further calls"
	}
	return cmp.Or(c.objectionTo(true, c.Compared, "names", losses), c.objectionTo(false, others, what, losses))
}

// objectionTo judges the differences about plain names, or all others, of which so many were compared.
func (c *Comparison) objectionTo(plain bool, compared int, what string, losses []Change) string {
	with := func(changes ...Change) []Difference {
		return slices.DeleteFunc(slices.Clone(c.Differences), func(d Difference) bool { return plain != (d.Request == "") || !slices.Contains(changes, d.Change) })
	}
	verb, list := "fails for", with(ChangeFails)
	if len(list) == 0 {
		if verb, list = "loses", with(losses...); len(list) == 0 || 10*len(list) < 9*compared {
			return ""
		}
	}
	return fmt.Sprintf("in its trial, the new version (%s) %s %d of %d %s that the running one answers: %s", c.New, verb, len(list), compared, what, examples(list))
}

// examples describes the first differences of a list.
func examples(list []Difference) string {
	const most, longest = 3, 300
	var texts []string
	for _, d := range list[:min(len(list), most)] {
		texts = append(texts, fmt.Sprintf("%s (%.*s)", cmp.Or(d.Key.Name, d.Request), longest, d.New))
	}
	if len(list) > most {
		texts = append(texts, "…")
	}
	return strings.Join(texts, ", ")
}

// Log writes a line that sums the comparison up.
func (c *Comparison) Log(to *slog.Logger) {
	to.Info("plugins: a new version was tried", c.Kind, c.Name, "version", c.New, "names", c.Compared, "differences", len(c.Differences), "examples", examples(c.Differences))
}
