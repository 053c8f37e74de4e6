package adapter

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/plugins/guest"
)

// mostLengthened is the size in bytes at which a list in an answer stops growing.
const mostLengthened = 2 << 20

// RunLarge runs the cases again, with up to n objects in the list of each JSON answer. The
// adapter may refuse such an answer, because it is made up. So the error is only that of the
// first call that runs out of time, memory or fuel. size says what was tried, and is "" if the
// fixture has nothing to enlarge.
func (f *Fixture) RunLarge(m *guest.Module, n int, logger *slog.Logger) (size string, err error) {
	if f.Init != "" || f.takesTime() {
		return "", nil
	}
	large, longest := *f, 0
	large.Exchanges = slices.Clone(f.Exchanges)
	for i := range large.Exchanges {
		if e := &large.Exchanges[i]; e.Cut == nil {
			var length int
			e.Answer, length = lengthened(e.Answer, n)
			longest = max(longest, length)
		}
	}
	if longest == 0 {
		return "", nil
	}
	t, err := NewTrial(m, &large, false, logger)
	if err != nil {
		return "", err
	}
	defer t.Close()
	size = fmt.Sprintf("lists of %d objects", longest)
	for _, c := range f.Cases {
		if c.Poll != nil {
			c.limit = pollTime // as in a node
		}
		if _, err := t.Call(&c); c.Error == "" && exhausted(err) {
			return size, fmt.Errorf("%s: %w", c.Name, err)
		}
	}
	return size, nil
}

// exhausted reports whether a call has run out of time, memory or fuel.
func exhausted(err error) bool {
	f, ok := errors.AsType[*guest.Failure](err)
	if !ok {
		return false
	}
	return f.Kind == "fuel" || f.Kind == "deadline" || outOfMemory.MatchString(f.Error())
}

// outOfMemory matches what the kits say then. The host cannot tell it from other traps.
var outOfMemory = regexp.MustCompile(`out of memory|limits\.memory_pages`)

// idField matches a field of JSON that is named like an id, up to the start of its text.
var idField = regexp.MustCompile(`"(?:id|\w*(?:Id|ID|_id))"\s*:\s*"`)

// lengthened repeats the objects of a JSON text's main list, with other ids, until there are n.
// It returns their number, or the unchanged text and 0.
func lengthened(text string, n int) (string, int) {
	if !json.Valid([]byte(text)) {
		return text, 0
	}
	objects, end := mainList(text)
	if len(objects) == 0 || len(objects) >= n {
		return text, 0
	}
	var long strings.Builder
	long.WriteString(text[:end])
	count := len(objects)
	for ; count < n && long.Len() < mostLengthened; count++ {
		long.WriteString(",")
		long.WriteString(idField.ReplaceAllString(objects[count%len(objects)], fmt.Sprintf("${0}%d-", count)))
	}
	return long.String() + text[end:], count
}

// mainList returns the objects of the largest list that is not within another list, and where
// the last of them ends in the text, which is valid JSON.
func mainList(text string) (objects []string, end int) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	largest := 0
	for {
		token, err := d.Token()
		if err != nil {
			return objects, end
		}
		if token != json.Delim('[') {
			continue
		}
		var found []string
		bytes, last := 0, 0
		for item := json.RawMessage(nil); d.More() && d.Decode(&item) == nil; {
			if item[0] == '{' {
				found, bytes, last = append(found, string(item)), bytes+len(item), int(d.InputOffset())
			}
		}
		if bytes > largest {
			objects, end, largest = found, last, bytes
		}
	}
}
