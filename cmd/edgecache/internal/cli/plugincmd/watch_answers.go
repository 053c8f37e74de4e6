package plugincmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/plugins/recording"
)

const (
	mostChanges = 12  // lines for one case
	mostShown   = 200 // characters of a value
)

// answers has the last answer that the plugin gave in each case. A call that fails gives
// none, so the next version is compared with the last one that worked.
type answers map[caseKey]fields

type caseKey struct {
	place, name string
	earlier     int // how many cases of the fixture have this name before it
}

// fields are the values of an answer as JSON, by their paths, such as record.instances[a].port.
type fields map[string]string

// compare shows how the answers have changed, and remembers the new ones.
func (a answers) compare(w io.Writer, runs []fixtureRun) {
	var compared, changed, failed bool
	for _, run := range runs {
		seen := map[string]int{}
		for _, r := range run.results {
			key := caseKey{run.place, r.Case, seen[r.Case]}
			seen[r.Case]++
			failed = failed || r.Failed
			if r.Failed || r.Answer == nil {
				continue
			}
			before, known := a[key]
			a[key] = fieldsOf(r.Answer)
			compared = compared || known
			if lines := changes(before, a[key]); known && len(lines) > 0 {
				changed = true
				fmt.Fprintf(w, "changed %s  %s\n", run.place, term.Clean(r.Case))
				for _, line := range lines {
					fmt.Fprintf(w, "        %s\n", term.Clean(line))
				}
			}
		}
	}
	if compared && !changed && !failed {
		fmt.Fprintln(w, "no answer has changed")
	}
}

// changes returns the old and new values of the fields that differ.
func changes(before, after fields) (lines []string) {
	all := fields{}
	maps.Copy(all, before)
	maps.Copy(all, after)
	for _, path := range slices.Sorted(maps.Keys(all)) {
		old, now := withoutCommonStart(before[path], after[path])
		if old != now && old != "" {
			lines = append(lines, "- "+path+": "+term.Clip(old, mostShown))
		}
		if old != now && now != "" {
			lines = append(lines, "+ "+path+": "+term.Clip(now, mostShown))
		}
	}
	if len(lines) > mostChanges {
		return append(lines[:mostChanges], "and "+term.Plural(len(lines)-mostChanges, "more line"))
	}
	return lines
}

// withoutCommonStart shortens two texts whose first difference would be clipped.
func withoutCommonStart(a, b string) (string, string) {
	same := 0
	for same < min(len(a), len(b)) && a[same] == b[same] {
		same++
	}
	if from := same - mostShown/2; from > 0 {
		return "…" + strings.ToValidUTF8(a[from:], ""), "…" + strings.ToValidUTF8(b[from:], "")
	}
	return a, b
}

func fieldsOf(answer any) fields {
	var form map[string]any
	text, err := recording.YAML(answer)
	if err == nil {
		err = strictyaml.Unmarshal(text, &form)
	}
	if err != nil {
		return fields{"answer": string(text)}
	}
	f := fields{}
	for key, value := range form {
		f.add(key, value)
	}
	return f
}

func (f fields) add(path string, value any) {
	object, _ := value.(map[string]any)
	for key, value := range object {
		f.add(path+"."+key, value)
	}
	list, _ := value.([]any)
	if slices.ContainsFunc(list, func(item any) bool { _, is := item.(map[string]any); return is }) {
		seen := map[string]bool{}
		for i, item := range list {
			label := labelOf(item)
			if label == "" || seen[label] {
				label += fmt.Sprint("#", i)
			}
			seen[label] = true
			f.add(path+"["+label+"]", item)
		}
	} else if len(object) == 0 {
		text, _ := json.Marshal(value) // it was read from YAML
		f[path] = string(text)
	}
}

// labelOf names an item of a list, so that one item less does not shift all others.
func labelOf(item any) string {
	object, _ := item.(map[string]any)
	if record, ok := object["upsert"]; ok {
		return labelOf(record)
	}
	id, _ := object["id"].(string)
	name, _ := object["name"].(string)
	return cmp.Or(id, name)
}
