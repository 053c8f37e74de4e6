package fault

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// shellWord matches one word of a shell, which may have quoted parts.
const shellWord = `(?:'[^']*'|"[^"]*"|\\.|[^\s'"\\])+`

var (
	// command matches a command in a remedy, and the word which says that it is for another machine.
	command = regexp.MustCompile("`(edgecache [^`]*)`( on | there\\b| where )?")

	nodeFlag    = regexp.MustCompile(` --(?:config|address) ` + shellWord)
	addressFlag = regexp.MustCompile(` --address ` + shellWord)
)

// WithFlags makes the commands of a remedy reach a node, with flags that each follow a space. They replace the flags that
// name a node so far. A remedy has its commands in backticks, and one that is followed by "on", "there" or "where" is for another machine.
func WithFlags(remedy, flags string) string {
	return command.ReplaceAllStringFunc(remedy, func(found string) string {
		parts, own := command.FindStringSubmatch(found), flags
		if parts[2] != "" {
			return found
		}
		if strings.HasPrefix(parts[1], "edgecache doctor") { // it examines the machine and its file, so an address is of no use
			if own = addressFlag.ReplaceAllString(flags, ""); !strings.Contains(own, " --config ") {
				return found
			}
		}
		return "`" + nodeFlag.ReplaceAllString(parts[1], "") + own + "`"
	})
}

// Flagged applies [WithFlags] to the remedy of a fault, with which its text may end too.
func Flagged(f Fault, flags string) Fault {
	remedy := WithFlags(f.Remedy, flags)
	if what := What(f); what != f.Text {
		f.Text = what + "; " + remedy
	}
	f.Remedy = remedy
	return f
}

// SetFlags applies [WithFlags] to all remedies of a status.
func SetFlags(s *registry.NodeStatus, flags string) {
	texts := map[string]string{} // an outage names its faults by their texts
	for i, f := range s.Faults {
		s.Faults[i] = Flagged(f, flags)
		texts[f.Text] = s.Faults[i].Text
	}
	for i, o := range s.Outages {
		s.Outages[i].Remedy = WithFlags(o.Remedy, flags)
		for j, reason := range o.Reasons {
			o.Reasons[j] = cmp.Or(texts[reason], reason)
		}
	}
	if s.Unsynced != nil {
		s.Unsynced.Remedy = WithFlags(s.Unsynced.Remedy, flags)
	}
}
