package strictyaml

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/suggest"
	"github.com/edgecache/edgecache/internal/base/textfile"
)

// Mistakes collects everything that is wrong with a document, so that one
// message can report it.
type Mistakes struct {
	Later []string // keys that only a later version will know

	file  string // "": the text is from no file
	text  string // of the file
	found []mistake
	keys  map[string]position // the keys that are set, with their places in the file
	from  map[string]string   // by key: the environment variable or flag that has set it
}

type mistake struct {
	key, text string
	position
}

// NewMistakes returns an empty list of mistakes in a file with this text.
func NewMistakes(file string, text []byte) *Mistakes {
	return &Mistakes{
		file: file, text: string(textfile.LineFeeds(text)),
		keys: map[string]position{}, from: map[string]string{},
	}
}

// IsSet reports whether the document, a variable or a flag sets a key.
func (m *Mistakes) IsSet(key string) bool {
	_, set := m.keys[key]
	return set
}

// IsGiven is IsSet, but also counts a scalar that [SetText] has set.
func (m *Mistakes) IsGiven(key string) bool { return m.IsSet(key) || m.from[key] != "" }

// IsSound reports whether no mistake concerns a key: none is in a part of it, in a key around it, or in the whole document.
func (m *Mistakes) IsSound(key string) bool {
	return !slices.ContainsFunc(m.found, func(e mistake) bool { return e.key == "" || within(e.key, key) || within(key, e.key) })
}

// Validate runs a check of the values that were read. It drops a mistake that
// the check reports if that only follows from an earlier one: in the same key,
// in a key around it, or in a part of it.
func (m *Mistakes) Validate(check func()) {
	known := slices.Clip(m.found)
	check()
	m.found = append(known, slices.DeleteFunc(m.found[len(known):], func(e mistake) bool {
		return slices.ContainsFunc(known, func(k mistake) bool {
			return k.key != "" && (within(e.key, k.key) || within(k.key, e.key))
		})
	})...)
}

// within reports whether key is outer, or a part of outer.
func within(key, outer string) bool {
	rest, ok := strings.CutPrefix(key, outer)
	return ok && (rest == "" || rest[0] == '.' || rest[0] == '[')
}

// at adds a mistake at a place in the file.
func (m *Mistakes) at(key string, where position, format string, args ...any) {
	m.found = append(m.found, mistake{key, fmt.Sprintf(format, args...), where})
}

// Add adds a mistake in a key, wherever that was set. If key is "", the mistake
// concerns the whole document.
func (m *Mistakes) Add(key, format string, args ...any) {
	where := position{}
	for k := key; k != ""; k = k[:max(0, strings.LastIndexAny(k, ".["))] {
		if source, ok := m.from[k]; ok { // it has replaced what the file says of the parts of k, too
			key, where = source+": "+key, position{}
			break
		}
		if where.line == 0 {
			where = m.keys[k]
		}
	}
	m.found = append(m.found, mistake{key, fmt.Sprintf(format, args...), where})
}

// Ignore drops the mistakes that the document has in a key and in its parts.
func (m *Mistakes) Ignore(key string) {
	m.found = slices.DeleteFunc(m.found, func(e mistake) bool { return within(e.key, key) })
}

// seen notes where the value of a key is.
func (m *Mistakes) seen(key string, where position) { m.keys[key] = where }

var leadingKey = regexp.MustCompile(`^([a-z_0-9]+(?:\[\d+\])*(?:\.[^:\s]+)*): `)

// Section adds the mistakes that another package has found in its section. Each
// begins with its key in the section.
func (m *Mistakes) Section(key string, err error) {
	if err == nil {
		return
	}
	if many, ok := err.(interface{ Unwrap() []error }); ok {
		for _, e := range many.Unwrap() {
			m.Section(key, e)
		}
		return
	}
	text := err.Error()
	if found := leadingKey.FindStringSubmatch(text); found != nil {
		key, text = joinPath(key, found[1]), text[len(found[0]):]
	}
	m.Add(key, "%s", text)
}

// mostTold bounds how many mistakes the message lists. If there are more, they
// probably have one cause.
const mostTold = 50

// Err returns all mistakes in the order of the file, or nil.
func (m *Mistakes) Err() error {
	if len(m.found) == 0 {
		return nil
	}
	slices.SortStableFunc(m.found, func(a, b mistake) int {
		return cmp.Or(cmp.Compare(a.line, b.line), cmp.Compare(a.column, b.column))
	})
	m.found = slices.Compact(m.found)
	var b strings.Builder
	noun := "1 mistake"
	if n := len(m.found); n > 1 {
		noun = fmt.Sprintf("%d mistakes", n)
	}
	b.WriteString(noun)
	for i, e := range m.found {
		if i == mostTold {
			fmt.Fprintf(&b, "\n… and %d more", len(m.found)-i)
			break
		}
		b.WriteString("\n" + m.render(e))
	}
	return errors.New(b.String())
}

// render returns the text of a mistake, with the keys of its line and a caret
// below them.
func (m *Mistakes) render(e mistake) string {
	text := e.text
	if e.key != "" {
		text = e.key + ": " + text
	}
	lines := excerptOfKeys(m.text, e.position)
	if lines == "" {
		return text
	}
	if m.file == "" {
		return fmt.Sprintf("line %d, column %d: %s\n%s", e.line, e.column, text, lines)
	}
	return fmt.Sprintf("%s:%d:%d: %s\n%s", m.file, e.line, e.column, text, lines)
}

// UnknownKey returns a text that says that a key is unknown, and which one was
// probably meant. The same key in a section comes before a similar one.
func UnknownKey(key string, known []string) string {
	same := slices.DeleteFunc(slices.Clone(known), func(k string) bool { return !strings.HasSuffix(k, "."+key) })
	if len(same) > 0 {
		slices.Sort(same)
		return fmt.Sprintf("unknown key; did you mean %s?", strings.Join(same, " or "))
	}
	if best := suggest.Setting(key, known); best != "" {
		return fmt.Sprintf("unknown key; did you mean %s?", best)
	}
	return "unknown key; known here: " + strings.Join(known, ", ")
}
