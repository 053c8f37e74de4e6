package feed

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A Mapping says where the messages of a topic have what. The zero Mapping takes
// the message's own key for the name that has changed. For the places see
// docs/connect/feeds.md.
type Mapping struct {
	Key     registry.Strings  `yaml:"key"`               // where the keys are; every place counts
	Name    string            `yaml:"changes"`           // the name that has changed, as in user:{key}
	Action  string            `yaml:"action"`            // where the action is; "": every message says that something changed
	Actions map[string]string `yaml:"actions"`           // what the words of the topic mean
	Value   string            `yaml:"value"`             // where the new content is; "": it is not read
	Time    string            `yaml:"time"`              // where the time of the change is; "": the one that the broker gives
	Match   string            `yaml:"match"`             // the part of a key that counts, as in objects/{key}; "": all of it
	Selects string            `yaml:"selects,omitempty"` // what the text of Name is: one of the constants below; "": a name

	AnyKey bool `yaml:"-"` // the registry takes any key, see registry.Capabilities; the program sets this
}

// These are the values of Mapping.Selects.
const (
	SelectsName   = "name"
	SelectsURL    = "url"    // of a mirror
	SelectsPrefix = "prefix" // of names or, with a slash at its start, of a mirror's URLs
	SelectsTag    = "tag"
)

const keyVariable = "{key}"

// What a message can mean.
const (
	actionChange = "change" // the name has changed, and a value is its new content
	actionDelete = "delete" // the name is gone
	actionIgnore = "ignore"
	actionAll    = "all" // everything may have changed
)

var actions = []string{actionChange, actionDelete, actionIgnore, actionAll}

// MappingDefaults returns the mapping of a topic whose messages have the name as
// their key.
func MappingDefaults() Mapping { return Mapping{Key: registry.Strings{"key"}, Name: keyVariable} }

// Validate returns all mistakes at once. Each begins with the key of its field.
func (m Mapping) Validate() error { _, err := m.Compile(); return err }

// A Mapper turns messages into changes.
type Mapper struct {
	keys                []place
	name                template
	selects             string
	anyKey              bool
	match               *template
	action, value, time *place
	actions             map[string]string

	// matched says that some key has fit match. From then on, keys that do not are
	// about other things. Until then, match may be wrong, and they count as skipped.
	matched atomic.Bool

	patterns mappingPatterns
}

// Compile checks the mapping, and prepares it for messages.
func (m Mapping) Compile() (*Mapper, error) {
	errs := []error{m.checkSelects()}
	out := &Mapper{actions: m.Actions, selects: cmp.Or(m.Selects, SelectsName), anyKey: m.AnyKey}
	read := func(field, text string) *place {
		p, err := parsePlace(text)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", field, err))
		}
		out.patterns.addPlace(field, text, p)
		return &p
	}
	if len(m.Key) == 0 {
		errs = append(errs, errors.New("key: empty; a field path expected, such as key or /id"))
	}
	for _, text := range m.Key {
		out.keys = append(out.keys, *read("key", text))
	}
	var ok bool
	if out.name, ok = parseTemplate(m.Name); !ok {
		errs = append(errs, fmt.Errorf("changes: %q: a name with {key} in it expected, as in user:{key}", m.Name))
	}
	if match, ok := parseTemplate(m.Match); ok {
		out.match = &match
	} else if m.Match != "" {
		errs = append(errs, fmt.Errorf("match: %q: a text with {key} in it expected, as in objects/{key}", m.Match))
	}
	for _, f := range []struct {
		field, text string
		to          **place
	}{{"action", m.Action, &out.action}, {"value", m.Value, &out.value}, {"time", m.Time, &out.time}} {
		if f.text != "" {
			*f.to = read(f.field, f.text)
		}
	}
	if m.Action == "" && len(m.Actions) > 0 {
		errs = append(errs, errors.New("actions: they need a field path in action"))
	}
	for _, word := range slices.Sorted(maps.Keys(m.Actions)) {
		if !slices.Contains(actions, m.Actions[word]) {
			errs = append(errs, fmt.Errorf("actions.%s: %q: one of %s expected", word, m.Actions[word], strings.Join(actions, ", ")))
		}
		out.patterns.addWord(word)
	}
	return out, errors.Join(errs...)
}

// Batch returns what messages say, in their order. Messages that nobody can read
// are counted.
func (m *Mapper) Batch(messages []Message) registry.Batch {
	b := registry.Batch{Changes: make([]registry.Change, 0, len(messages))}
	var last *Message
	for i := range messages {
		before := len(b.Changes)
		var err error
		if b.Changes, err = m.appendChanges(b.Changes, &messages[i]); err != nil {
			if b.Skipped++; b.DataError == nil {
				b.DataError = err
			}
		}
		if len(b.Changes) > before {
			last = &messages[i]
		}
	}
	if last != nil {
		b.Made = m.timeOf(last)
	}
	return b
}

// Change returns the first change that a message tells of; [Mapper.Batch] returns
// all. If ok is false, it says nothing about any name. An error says why nobody can
// tell what the message means.
func (m *Mapper) Change(msg *Message) (c registry.Change, ok bool, err error) {
	changes, err := m.appendChanges(nil, msg)
	if len(changes) == 0 {
		return c, false, err
	}
	return changes[0], true, nil
}

func (m *Mapper) appendChanges(changes []registry.Change, msg *Message) ([]registry.Change, error) {
	all := registry.Change{Selector: registry.Selector{All: true}}
	action, err := m.actionOf(msg)
	if err != nil || action == actionIgnore {
		return changes, err
	}
	if action == actionAll {
		return append(changes, all), nil
	}
	names, single, err := m.namesOf(msg)
	gone := m.selects == SelectsName && (action == actionDelete || m.isTombstone(msg))
	if errors.Is(err, errTooMany) {
		all.Hard = gone
		return append(changes, all), nil
	}
	first := len(changes)
	for _, s := range names {
		changes = append(changes, registry.Change{Selector: s, Hard: gone})
	}
	if !single || m.value == nil || action == actionDelete {
		return changes, err
	}
	if value, err := m.value.bytes(msg); err == nil {
		value = bytes.Clone(value) // otherwise it would keep all messages in memory that came with it
		changes[first].Record = &registry.Record{Document: value, MediaType: mediaTypeOf(value), Wishes: registry.NoWishes}
	} // a message without a value still says that the name has changed
	return changes, nil
}

// isTombstone reports whether a message lacks the body in which the topic has new content. Where
// messages are only keys, a missing body says nothing.
func (m *Mapper) isTombstone(msg *Message) bool {
	return m.value != nil && m.value.part == "body" && msg.Value == nil
}

func (m *Mapper) actionOf(msg *Message) (string, error) {
	m.patterns.try(msg)
	if m.action == nil {
		return actionChange, nil
	}
	word, err := m.action.text(msg)
	switch {
	case err != nil && len(msg.Value) == 0: // a tombstone has no body that could name an action
		return actionDelete, nil
	case err != nil:
		return "", fmt.Errorf("action: %w", err)
	}
	m.patterns.words.Try(word)
	if action, ok := m.actions[word]; ok {
		return action, nil
	}
	if action, ok := m.actions["*"]; ok {
		return action, nil
	}
	if slices.Contains(actions, word) {
		return word, nil
	}
	return "", fmt.Errorf("action: %q is not in actions", clipped(word))
}

func clipped(text string) string {
	if len(text) > 100 {
		return text[:100] + "…"
	}
	return text
}

func mediaTypeOf(value []byte) string {
	if json.Valid(value) {
		return "application/json"
	}
	return "application/octet-stream"
}

// timeOf returns when the change was made, or the zero time if that is not
// known. It is for people: nothing is decided by it.
func (m *Mapper) timeOf(msg *Message) time.Time {
	if m.time == nil {
		return msg.Sent
	}
	text, err := m.time.text(msg)
	if err != nil {
		return msg.Sent
	}
	at, err := parseTime(text)
	if err != nil {
		return msg.Sent
	}
	return at
}
