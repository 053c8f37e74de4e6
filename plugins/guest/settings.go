package guest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// A setting is one value of a plugin's configuration, with its text for guests.
type setting struct {
	text   []byte // the text of a string, or the JSON of any other value
	fields map[string]*setting
	items  []*setting
}

// checkSettings refuses keys that the manifest does not name. A guest asks only
// for the keys that it knows, so it would not notice a misspelled one.
func (m *Manifest) checkSettings(config map[string]any) error {
	unknown := slices.DeleteFunc(slices.Sorted(maps.Keys(config)), func(key string) bool { return slices.Contains(m.Settings, key) })
	if len(m.Settings) == 0 || len(unknown) == 0 {
		return nil
	}
	known := strings.Join(m.Settings, ", ")
	if len(m.Settings) > 1 {
		known = "one of " + known
	}
	return fmt.Errorf("%s: unknown; %s expected (see settings in the plugin's manifest)", strings.Join(unknown, ", "), known)
}

// readSettings reads a configuration in JSON. The result shares its memory.
func readSettings(config []byte) (*setting, error) {
	d := json.NewDecoder(bytes.NewReader(config))
	d.UseNumber()
	return readSetting(d, config)
}

func readSetting(d *json.Decoder, config []byte) (*setting, error) {
	token, err := d.Token()
	if err != nil {
		return nil, err
	}
	delim, ok := token.(json.Delim)
	if !ok {
		text := fmt.Sprint(token)
		if token == nil {
			text = "null"
		}
		return &setting{text: []byte(text)}, nil
	}
	s, start := &setting{}, d.InputOffset()-1
	if delim == '{' {
		s.fields = map[string]*setting{}
	}
	for d.More() {
		var key any
		if s.fields != nil {
			if key, err = d.Token(); err != nil {
				return nil, err
			}
		}
		value, err := readSetting(d, config)
		if err != nil {
			return nil, err
		}
		if s.fields != nil {
			s.fields[key.(string)] = value
		} else {
			s.items = append(s.items, value)
		}
	}
	_, err = d.Token() // the end
	s.text = config[start:d.InputOffset()]
	return s, err
}

var unescape = strings.NewReplacer("~1", "/", "~0", "~")

// at returns the value to which a JSON pointer (RFC 6901) refers.
func (s *setting) at(pointer string) (*setting, int) {
	if pointer == "" {
		return s, CodeOK
	}
	if pointer[0] != '/' {
		return nil, CodeInvalid
	}
	for step := range strings.SplitSeq(pointer[1:], "/") {
		step = unescape.Replace(step)
		next := s.fields[step]
		if i, err := strconv.Atoi(step); err == nil && i >= 0 && i < len(s.items) {
			next = s.items[i]
		}
		if s = next; s == nil {
			return nil, CodeNotFound
		}
	}
	return s, CodeOK
}
