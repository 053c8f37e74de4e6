package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/base/units"
)

// WidenDurations lets the flags of a command and of all below it take the durations that keys take, such as 7d.
func WidenDurations(c *cobra.Command) {
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() != "duration" {
			return
		}
		f.Value = duration{f.Value}
		if f.DefValue == "0s" { // the help leaves out only a zero that it knows
			f.DefValue = "0"
		}
	})
	for _, sub := range c.Commands() {
		WidenDurations(sub)
	}
}

type duration struct{ pflag.Value }

func (v duration) Set(text string) error {
	d, err := units.ParseDuration(text)
	if err != nil {
		return err
	}
	return v.Value.Set(d.String())
}

// DroppedValues returns a warning for each value in a command line that a later one replaces. That is
// no error, and the values are not added up, because scripts append a flag to override their own default.
func DroppedValues(root *cobra.Command, args []string) (warnings []string) {
	cmd, args, err := root.Find(args)
	if err != nil {
		return nil
	}
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.SetNormalizeFunc(cmd.Flags().GetNormalizeFunc())
	flags.AddFlagSet(cmd.LocalFlags())
	flags.AddFlagSet(cmd.InheritedFlags())
	var seen []givenValue
	err = flags.ParseAll(args, func(f *pflag.Flag, text string) error { // this sets no variable
		for _, v := range valuesOf(f, text) {
			if i := slices.IndexFunc(seen, v.replaces); i >= 0 {
				if seen[i].text != v.text {
					warnings = append(warnings, seen[i].warning())
				}
				seen = slices.Delete(seen, i, i+1)
			}
			seen = append(seen, v)
		}
		return nil
	})
	if err != nil { // cobra reports it
		return nil
	}
	return warnings
}

// A givenValue is what a command line says of one variable.
type givenValue struct {
	flag *pflag.Flag
	key  string // of key=value; "": the flag has one value
	text string
}

// valuesOf returns nothing for a flag that adds its values up.
func valuesOf(f *pflag.Flag, text string) (values []givenValue) {
	_, isList := f.Value.(pflag.SliceValue)
	var pairs []string
	switch {
	case f.Name == "set":
		pairs = []string{text}
	case f.Value.Type() == "stringToString":
		pairs = strings.Split(text, ",")
	case !isList:
		return []givenValue{{flag: f, text: text}}
	}
	for _, pair := range pairs {
		if key, value, ok := strings.Cut(pair, "="); ok && key != "" {
			values = append(values, givenValue{f, key, value})
		}
	}
	return values
}

// replaces also knows two names for one variable, such as -X and -m.
func (v givenValue) replaces(earlier givenValue) bool {
	oneVariable := v.flag == earlier.flag || v.flag.Value.Type() == "string" && v.flag.Value == earlier.flag.Value
	return oneVariable && v.key == earlier.key
}

// mayHaveSecret has the flags whose values no warning quotes.
var mayHaveSecret = []string{"auth", "basic-auth", "settings", "user"}

// waysToSeveral says how to get what somebody who repeats a flag probably wants.
var waysToSeveral = map[string]string{
	"origin":  "; commas separate the servers of one origin, and a configuration file can have several mirrors",
	"profile": "; a mirror has one profile, and a configuration file can have several mirrors",
}

func (v givenValue) warning() string {
	name, dropped := "--"+v.flag.Name, fmt.Sprintf("%q", textfile.WithoutLogin(v.text))
	if v.key != "" {
		name += " " + textfile.WithoutLogin(v.key)
	}
	if v.key != "" || slices.Contains(mayHaveSecret, v.flag.Name) || v.flag.Value.Type() == "func" {
		dropped = "the earlier value"
	}
	return fmt.Sprintf("%s is given again, and the last one counts, so %s is ignored%s", name, dropped, waysToSeveral[v.flag.Name])
}
