//go:build linux

package scorecard_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// maxForecastError is in percentage points.
const maxForecastError = 10

// A forecast is what a node has said just before the outage, and what the outage then gave.
type forecast struct{ said, got tally }

func (t tally) percent() float64 { return 100 * float64(t.answered) / float64(t.reads) }

func (f forecast) String() string {
	if f.said.reads == 0 {
		return "none"
	}
	return fmt.Sprintf("%.0f / %.0f", f.said.percent(), f.got.percent())
}

// isWrong also holds for a forecast that is missing, or is made without reads.
func (f forecast) isWrong() bool {
	if f.said.reads == 0 || f.got.reads == 0 {
		return f.said.reads != f.got.reads
	}
	surplus := f.got.percent() - f.said.percent()
	return surplus < -maxForecastError || surplus > maxForecastError
}

// askForecast adds up what the nodes expect of their reads, and of all names. nginx and old releases say nothing.
func askForecast(nodes ...*process) (reads, names tally) {
	for _, n := range nodes {
		for _, c := range n.coverage() {
			reads.reads += int(c.Reads)
			reads.answered += int(c.Answered)
			if c.Names != nil {
				names.reads += c.Names.Listed
				names.answered += c.Names.Held
			}
		}
	}
	return reads, names
}

func (p *process) coverage() []registry.Coverage {
	if p.admin == "" {
		return nil
	}
	resp, err := newClient(testkit.Patience).Get("http://" + p.admin + "/v1/coverage")
	must(p.t, err)
	defer resp.Body.Close()
	var answer struct{ Coverage []registry.Coverage }
	if resp.StatusCode == http.StatusOK {
		must(p.t, json.NewDecoder(resp.Body).Decode(&answer))
	}
	return answer.Coverage
}

func TestAForecastMustBeNearTheOutage(t *testing.T) {
	of := func(answered int) tally { return tally{reads: 100, answered: answered} }
	for f, wrong := range map[forecast]bool{
		{said: of(85), got: of(75)}: false,
		{said: of(86), got: of(75)}: true,
		{said: of(64), got: of(75)}: true,
		{got: of(75)}:               true,
		{said: of(100)}:             true,
		{}:                          false,
	} {
		if found := (budget{}).excesses(score{ofReads: f, ofNames: f}); (len(found) == 2) != wrong {
			t.Errorf("%+v against %+v: excesses %q", f.said, f.got, found)
		}
	}
}
