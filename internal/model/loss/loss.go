// Package loss decides whether a change of a plugin, be it of its module or its settings, takes too
// much from clients. [Compare] says what they lose of one name, a [Tally] adds that up, and a [Limit]
// gives the verdict.
package loss

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// Default is the share, in percent, that may be lost if nobody sets a limit. It leaves
// room for a registry that fails some calls during a trial.
const Default = 25

// A Limit is the greatest share that may be lost. The zero value is the default.
type Limit struct {
	percent float64
	set     bool
}

var percentage = regexp.MustCompile(`^(0|[0-9]{1,3}(\.[0-9]{1,6})?%)$`)

// Parse reads a limit such as "10%". It needs the sign, because 0.1 could mean two shares.
func Parse(text string) (Limit, error) {
	percent, _ := strconv.ParseFloat(strings.TrimSuffix(text, "%"), 64) // the pattern is stricter
	if !percentage.MatchString(text) || percent > 100 {
		return Limit{}, fmt.Errorf("%.20q: a share from 0%% to 100%% expected, as in 10%%", text)
	}
	return Limit{percent, true}, nil
}

// IsSet reports whether somebody has chosen the limit.
func (l Limit) IsSet() bool { return l.set }

// Refusal is [Limit.Exceeded] as a sentence about the trial of a version.
func (l Limit) Refusal(version string, losses []registry.PluginLoss) string {
	if loses := l.Exceeded(losses); loses != "" {
		return fmt.Sprintf("in its trial, the new version (%s) %s", version, loses)
	}
	return ""
}

// Exceeded describes the worst loss that is above the limit, beginning with "loses", or returns "".
func (l Limit) Exceeded(losses []registry.PluginLoss) string {
	worst := l.Worst(losses)
	if worst.Lost == 0 {
		return ""
	}
	return fmt.Sprintf("loses %d of %d %s that the running one answers: %s; that is %g%%, and the limit is %g%%",
		worst.Lost, worst.Of, worst.What, worst.Examples, shownPercent(worst), l.share())
}

// Worst returns the worst loss that is above the limit, or the zero value.
func (l Limit) Worst(losses []registry.PluginLoss) (worst registry.PluginLoss) {
	for _, loss := range losses {
		counts := l.set || !loss.Usual
		if counts && percent(loss) > max(l.share(), percent(worst)) {
			worst = loss
		}
	}
	return worst
}

func (l Limit) share() float64 {
	if l.set {
		return l.percent
	}
	return Default
}

// Warning describes the worst loss whatever the limit, or returns "". It leaves out those that are the
// plugin's job or only presumed. total quotes nothing of the plugin's output, and whole adds the cause.
func Warning(losses []registry.PluginLoss) (total, whole string) {
	var worst registry.PluginLoss
	for _, loss := range losses {
		if !loss.Usual && !loss.Presumed && loss.Lost > worst.Lost { // by number, so that a sample does not hide the total
			worst = loss
		}
	}
	if worst.Lost == 0 {
		return "", ""
	}
	total = fmt.Sprintf("the new version loses %d of %d %s (%g%%)", worst.Lost, worst.Of, worst.What, shownPercent(worst))
	return total, total + ": " + worst.Examples
}

func shownPercent(l registry.PluginLoss) float64 { return math.Ceil(10*percent(l)) / 10 }

func percent(l registry.PluginLoss) float64 { return float64(100*l.Lost) / float64(max(l.Of, 1)) }
