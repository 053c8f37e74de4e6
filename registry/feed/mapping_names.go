package feed

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/jsonfields"
)

// mostNames bounds the changes that one message becomes. One with more names counts
// as a change of everything.
const mostNames = 10_000

var (
	errTooMany = errors.New("too many names")
	errNoMatch = errors.New("it does not fit match")
)

// namesOf returns the selectors at all places of the key, each once. A value belongs to
// the first of them if single is true: its place has no other. An error is returned
// only if no place says anything.
func (m *Mapper) namesOf(msg *Message) (names []registry.Selector, single bool, err error) {
	seen, understood := map[registry.Selector]bool{}, false
	for _, p := range m.keys {
		before := len(names)
		failed := p.each(msg, func(key string) error {
			spellings, bad := m.selectorsOf(key)
			switch {
			case errors.Is(bad, mirror.ErrTooLong): // nothing is stored for it
				understood = true
			case bad != nil:
				err = cmp.Or(err, bad)
				understood = understood || errors.Is(bad, errNoMatch) && m.matched.Load()
			}
			for _, name := range spellings {
				if len(names) == mostNames {
					return errTooMany
				}
				if !seen[name] {
					seen[name], names = true, append(names, name)
				}
			}
			return nil
		})
		if errors.Is(failed, errTooMany) {
			return nil, false, failed
		}
		if before == 0 {
			single = len(names) == 1
		}
		if failed != nil {
			err = cmp.Or(err, fmt.Errorf("key: %w", failed))
		}
	}
	if len(names) > 0 || understood {
		err = nil
	}
	return names, single, err
}

// selectorsOf returns what a key stands for, without a registry. It returns an error only if
// no spelling of the key is valid.
func (m *Mapper) selectorsOf(key string) (list []registry.Selector, err error) {
	part := key
	switch {
	case m.match != nil:
		rest, begins := strings.CutPrefix(key, m.match.before)
		rest, ends := strings.CutSuffix(rest, m.match.after)
		if !begins || !ends {
			return nil, fmt.Errorf("key: %q: %w", clipped(key), errNoMatch)
		}
		m.matched.Store(true)
		part = rest
	case isStructure(key):
		return nil, fmt.Errorf("key: %q is JSON and no name; a field path within it expected, such as key/id or /id/$oid", clipped(key))
	}
	for _, spelling := range m.spellingsOf(part) {
		s, bad := m.selectorOf(m.name.before + spelling + m.name.after)
		if err = cmp.Or(err, bad); bad == nil {
			list = append(list, s)
		}
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("key: %q: %w; match can take a part of it", clipped(key), err)
	}
	return list, nil
}

// spellingsOf returns how clients may write a key within a URL: as it is, or escaped as their
// libraries do it. A mirror has an entry for each spelling, and one purge too many does no harm.
func (m *Mapper) spellingsOf(key string) []string {
	ofURLs := m.selects == SelectsURL || m.selects == SelectsPrefix
	if !ofURLs || !strings.HasPrefix(mirror.TargetOf(m.name.before), "/") {
		return []string{key}
	}
	all := []string{key, url.PathEscape(key), string(mirror.AppendEscaped(nil, key, "")), string(mirror.AppendEscaped(nil, key, "/"))}
	if strings.Contains(m.name.before, "?") {
		all = append(all, url.QueryEscape(key))
	}
	return all
}

// selectorOf returns the selector for the filled template.
func (m *Mapper) selectorOf(text string) (s registry.Selector, err error) {
	if m.anyKey {
		text = registry.NameOfKey(text)
	}
	switch target := mirror.TargetOf(text); {
	case m.selects == SelectsName && m.anyKey:
		s.Key.Name, err = text, registry.CheckKeyName(text)
	case m.selects == SelectsName:
		s.Key.Name, err = text, registry.CheckName(text)
	case m.selects == SelectsURL:
		s, err = mirror.URLSelector("", target)
	case m.selects == SelectsPrefix && strings.HasPrefix(target, "/"):
		s, err = mirror.PrefixSelector("", target)
		s.All = s.Prefix == ""
	case text == "" || len(text) > registry.MaxName:
		err = fmt.Errorf("a %s of 1 to %d bytes expected", m.selects, registry.MaxName)
	case m.selects == SelectsPrefix:
		s.Prefix = text
	default:
		s.Tag = text
	}
	return s, err
}

func (m Mapping) checkSelects() error {
	switch m.Selects {
	case "", SelectsName:
		return nil
	case SelectsURL, SelectsPrefix, SelectsTag:
		if m.Value != "" {
			return fmt.Errorf("value: only a name has new content, and the messages select a %s", m.Selects)
		}
		return nil
	}
	return fmt.Errorf("selects: %q: name, url, prefix or tag expected", m.Selects)
}

// isStructure reports whether a text is a JSON object or list. Redis's hash tags, as
// in {user}:1, are not.
func isStructure(text string) bool {
	kind := jsonfields.KindOf([]byte(text))
	return (kind == '{' || kind == '[') && json.Valid([]byte(text))
}

// A template is a text with {key} in it.
type template struct{ before, after string }

func parseTemplate(text string) (t template, ok bool) {
	t.before, t.after, _ = strings.Cut(text, keyVariable)
	return t, strings.Count(text, keyVariable) == 1
}
