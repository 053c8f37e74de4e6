package main

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
)

func quietRoot() *cobra.Command {
	return rootCommand(&cli.Globals{Stdout: io.Discard, Stderr: io.Discard, Unquoted: io.Discard})
}

// eachFlag visits the flags of all commands, with the words that lead to the command.
func eachFlag(c *cobra.Command, visit func(command []string, f *pflag.Flag)) {
	for _, flags := range []*pflag.FlagSet{c.LocalFlags(), c.InheritedFlags()} {
		flags.VisitAll(func(f *pflag.Flag) { visit(strings.Fields(c.CommandPath())[1:], f) })
	}
	for _, sub := range c.Commands() {
		eachFlag(sub, visit)
	}
}

func TestEachFlagAddsItsValuesUpOrWarnsOfTheDroppedOne(t *testing.T) {
	root := quietRoot()
	eachFlag(root, func(command []string, f *pflag.Flag) {
		list, addsUp := f.Value.(pflag.SliceValue)
		if addsUp {
			err := errors.Join(f.Value.Set("1"), f.Value.Set("2"))
			if got := strings.Join(list.GetSlice(), " "); err != nil || !strings.HasSuffix(got, "1 2") {
				t.Errorf("%s --%s has kept %q of 1 and 2, %v", command, f.Name, got, err)
			}
		} else if strings.Contains(f.Usage, "repeatable") && f.Value.Type() != "stringToString" {
			t.Errorf("%s --%s is called repeatable, and takes one value", command, f.Name)
		}
		want := 1
		if addsUp && f.Name != "set" {
			want = 0
		}
		args := append(command, "--"+f.Name+"=a=1", "--"+f.Name+"=a=2")
		if got := cli.DroppedValues(root, args); len(got) != want {
			t.Errorf("%s: %q, want %d warnings", args, got, want)
		}
	})
}

func TestNoFlagReplacesTheValueOfAnotherInSilence(t *testing.T) {
	root := quietRoot()
	eachFlag(root, func(command []string, later *pflag.Flag) {
		c, _, _ := root.Find(command)
		c.Flags().VisitAll(func(earlier *pflag.Flag) {
			_, addsUp := earlier.Value.(pflag.SliceValue)
			for _, values := range [][2]string{{"1", "0"}, {"1s", "2s"}} {
				if addsUp || earlier == later || earlier.Value.Set(values[0]) != nil {
					continue
				}
				if was := earlier.Value.String(); later.Value.Set(values[1]) != nil || earlier.Value.String() == was {
					continue
				}
				args := append(command, "--"+earlier.Name+"="+values[0], "--"+later.Name+"="+values[1])
				if len(cli.DroppedValues(root, args)) == 0 { // The command itself must warn.
					expectRun(t, cli.ExitUsage, "the last one counts", args...)
				}
			}
		})
	})
}

func TestADroppedValueIsNamedUnlessItMayBeASecret(t *testing.T) {
	for typed, want := range map[string]string{
		"serve --profile npm --profile pip":                       `--profile is given again, and the last one counts, so "npm" is ignored; a mirror has one profile`,
		"serve --origin http://u:hidden@a --origin http://b":      `"http://***@a" is ignored; commas`,
		"--config a status --config b":                            `"a" is ignored`,
		"load -X PUT -m POST":                                     `--request is given again, and the last one counts, so "PUT" is ignored`,
		"load --duration 1s -z 2s":                                `"1s" is ignored`,
		"load -u me:hidden -a me:other":                           "the earlier value is ignored",
		"load -d hidden -d other":                                 "",
		"serve --set a.token=hidden --set b=1 --set a.token=next": "--set a.token is given again",
		"serve --set a=1 --set b=2 --ttl 1h --ttl 1h":             "",
		"set key -- --ttl=1h --ttl=2h":                            "",
	} {
		got := strings.Join(cli.DroppedValues(quietRoot(), strings.Fields(typed)), "\n")
		if !strings.Contains(got, want) || (got == "") != (want == "") || strings.Contains(got, "hidden") {
			t.Errorf("%s: %q, want %q", typed, got, want)
		}
	}
}

func TestOfTwoOriginsTheLastOneCounts(t *testing.T) {
	said := expectRun(t, 0, `"127.0.0.1:9001" is ignored`, "check", "--origin", "127.0.0.1:9001", "--origin", "127.0.0.1:9002", "--ttl", "7d")
	if !strings.Contains(said, "http://127.0.0.1:9002") || strings.Contains(said, "http://127.0.0.1:9001") || !strings.Contains(said, "ttl: 168h") {
		t.Error(said)
	}
}

func TestEachFlagForADurationTakesDays(t *testing.T) {
	found := 0
	eachFlag(quietRoot(), func(command []string, f *pflag.Flag) {
		if f.Value.Type() != "duration" {
			return
		}
		found++
		if err := f.Value.Set("2d"); err != nil || f.Value.String() != "48h0m0s" {
			t.Errorf("%s --%s 2d is %s, %v", command, f.Name, f.Value, err)
		}
	})
	if found == 0 {
		t.Error("no flag has a duration")
	}
}
