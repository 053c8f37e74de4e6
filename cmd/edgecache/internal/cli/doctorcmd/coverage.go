package doctorcmd

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/cache/coverage"
	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctor"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/report"
	"github.com/edgecache/edgecache/registry"
)

// A percentage is the value of --min-coverage. 0 demands nothing.
type percentage float64

func (p *percentage) Type() string   { return "percent" }
func (p *percentage) String() string { return strconv.FormatFloat(float64(*p), 'f', -1, 64) }

// Set refuses 0.9, which is surely meant as 90 % and would let nearly anything pass.
func (p *percentage) Set(text string) error {
	n, err := strconv.ParseFloat(strings.TrimSuffix(text, "%"), 64)
	inRange := n == 0 || n >= 1 && n <= 100
	if err != nil || !inRange {
		return errors.New("a percentage from 1 to 100 expected, like 90")
	}
	*p = percentage(n)
	return nil
}

func (p *patient) lookAtCoverage(ctx context.Context, g *cli.Globals, n *doctor.Notes, minimum percentage) {
	err := errors.New("no running node has told its status")
	if p.running != nil {
		err = g.Ask(func(c *client.Client) error {
			list, err := c.Coverage(ctx)
			for i := range list {
				noteCoverage(n, &list[i], minimum)
			}
			return err
		})
	}
	if err != nil && minimum > 0 {
		n.Wrong("run doctor beside a running node of this release, or leave out --min-coverage", "there is no forecast: %v", err)
	}
}

func noteCoverage(n *doctor.Notes, c *registry.Coverage, minimum percentage) {
	switch {
	case c.Reads == 0 && minimum > 0:
		n.Doubt("run doctor again once clients have read more from it", "%s is not checked against --min-coverage. %s", c.Registry, c.Summary)
	case c.Reads == 0:
	case 100*float64(c.Answered) < float64(minimum)*float64(c.Reads):
		var largest registry.CoverageGroup
		if len(c.Groups) > 0 {
			largest = c.Groups[0]
		}
		n.Wrong(cmp.Or(largest.Remedy, "no setting is known to help; `edgecache status` shows the other groups"),
			"%s is below %v %%. %s %s", c.Registry, float64(minimum), c.Summary, report.DescribeGroup(c, &largest))
	default:
		n.Saw("%s would have answered %d %% of its reads in an outage", c.Registry, coverage.Percent(c.Answered, c.Reads))
	}
	for _, g := range c.Uncounted {
		n.Saw("%s: %s", c.Registry, report.DescribeUncounted(c, &g))
	}
	if c.Names != nil {
		n.Saw("%s %s", c.Registry, report.DescribeHeld(c.Names))
	}
}
