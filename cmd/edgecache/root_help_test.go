package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
)

func TestHelpHasGroups(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	if code := run(t.Context(), []string{"--help"}, &out, &out); code != 0 {
		t.Fatalf("--help = %d\n%s", code, &out)
	}
	_, rest, _ := strings.Cut(out.String(), "Additional Commands:\n")
	rest, _, _ = strings.Cut(rest, "\n\n")
	var ungrouped []string
	for line := range strings.Lines(rest) {
		ungrouped = append(ungrouped, strings.Fields(line)[0])
	}
	if got := strings.Join(ungrouped, " "); got != "completion help version" {
		t.Errorf("commands without a group: %q\n%s", got, &out)
	}
}

var shellWord = regexp.MustCompile(`'[^']*'|\S+`)

func TestEachCommandHasExamplesThatItAccepts(t *testing.T) {
	t.Parallel()
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		if c.Hidden {
			return
		}
		if !strings.Contains(c.Example, c.CommandPath()) {
			t.Errorf("%s has no example", c.CommandPath())
		}
		for line := range strings.Lines(c.Example) {
			line, _, _ = strings.Cut(line, "#")
			if words := shellWord.FindAllString(line, -1); len(words) > 0 && words[0] == "edgecache" {
				if err := accepts(words[1:]); err != nil {
					t.Errorf("%s: %v", strings.TrimSpace(line), err)
				}
			}
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(rootCommand(&cli.Globals{}))
}

// accepts returns the mistake in a command line, without running it.
func accepts(args []string) error {
	c, args, err := rootCommand(&cli.Globals{}).Find(args)
	if err != nil {
		return err
	}
	if err := c.ParseFlags(args); err != nil {
		return err
	}
	return c.ValidateArgs(c.Flags().Args())
}

func TestEveryCommandAcceptsConfig(t *testing.T) {
	var walk func(path []string, c *cobra.Command)
	walk = func(path []string, c *cobra.Command) {
		expectRun(t, cli.ExitDone, "", append(slices.Clone(path), "--config", "none.yaml", "--help")...)
		for _, sub := range c.Commands() {
			walk(append(slices.Clone(path), sub.Name()), sub)
		}
	}
	walk(nil, rootCommand(&cli.Globals{}))
	expectRun(t, cli.ExitDone, "edgecache", "--config", "none.yaml", "version")
	expectRun(t, cli.ExitDone, "complete", "completion", "bash", "--config", "none.yaml")
	expectRun(t, cli.ExitUsage, "did you mean serve --config?", "--config", "none.yaml")
	expectRun(t, cli.ExitUsage, "what to record?", "plugin", "record", "--config", "none.yaml")
	expectRun(t, cli.ExitFailed, "none.yaml", "members", "leaves", "--config", "none.yaml")
}
