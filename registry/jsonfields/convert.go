package jsonfields

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"

	"github.com/edgecache/edgecache/registry"
)

// The functions below convert one field of an instance. They turn nil, which
// stands for null or an absent field, into the zero value.

// text reads a string. It also accepts a number and returns its digits.
func text(v any) (string, error) {
	switch v := v.(type) {
	case nil:
		return "", nil
	case string:
		return v, nil
	case json.Number:
		return v.String(), nil
	}
	return "", mismatch("a text", v)
}

func port(v any) (uint16, error) {
	s, err := text(v)
	if err != nil {
		return 0, mismatch("a port", v)
	}
	if s == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(s, 10, 16)
	if err != nil {
		return 0, fmt.Errorf("%q: a whole number from 0 to %d expected", Short(s), math.MaxUint16)
	}
	return uint16(n), nil
}

func boolean(v any) (bool, error) {
	switch v {
	case nil, "", false, "false":
		return false, nil
	case true, "true":
		return true, nil
	}
	return false, mismatch("true or false", v)
}

// weight reads a weight and returns it in hundredths. A weight above zero
// becomes at least one hundredth, because zero would take away all traffic.
func weight(v any) (uint32, error) {
	s, err := text(v)
	if err != nil {
		return 0, mismatch("a number", v)
	}
	if s == "" {
		return registry.DefaultWeight, nil
	}
	w, err := strconv.ParseFloat(s, 64)
	if err != nil || !(w >= 0 && w <= math.MaxUint32/100) {
		return 0, fmt.Errorf("%q: a number from 0 to %d expected", Short(s), math.MaxUint32/100)
	}
	if w > 0 {
		return max(1, uint32(math.Round(w*100))), nil
	}
	return 0, nil
}

func health(v any, words map[string]string) (registry.Health, error) {
	word, err := healthWord(v)
	if err != nil {
		return 0, err
	}
	ours, ok := words[word]
	if !ok && word != "" {
		ours, ok = words["*"]
	}
	if !ok {
		ours = word
	}
	h, err := registry.ParseHealth(ours)
	if err != nil {
		return 0, fmt.Errorf("%q is neither in health_values nor a health of ours", Short(word))
	}
	return h, nil
}

func healthWord(v any) (string, error) {
	if b, ok := v.(bool); ok {
		return strconv.FormatBool(b), nil
	}
	return text(v)
}

func tags(v any) ([]string, error) {
	list, ok := v.([]any)
	if !ok {
		if v == nil {
			return nil, nil
		}
		return nil, mismatch("a list of texts", v)
	}
	var out []string
	for i, e := range list {
		s, err := text(e)
		if err != nil {
			return nil, fmt.Errorf("[%d]: %w", i, err)
		}
		out = append(out, s)
	}
	return out, nil
}

// metadata reads an object from its text, so that its values stay as they were written. v is
// the same object, decoded.
func metadata(v any, text json.RawMessage) (registry.Metadata, error) {
	switch v.(type) {
	case nil:
		return nil, nil
	case map[string]any:
		return registry.ParseMetadata(text)
	}
	return nil, mismatch("an object", v)
}

func mismatch(expected string, v any) error {
	found := "null"
	switch v := v.(type) {
	case string:
		found = strconv.Quote(Short(v))
	case json.Number:
		found = Short(v.String())
	case bool:
		found = strconv.FormatBool(v)
	case []any:
		found = "a list"
	case map[string]any:
		found = "an object"
	}
	return fmt.Errorf("%s expected, found %s", expected, found)
}

// Short shortens a text that an error quotes.
func Short(s string) string {
	if r := []rune(s[:min(len(s), 400)]); len(r) > 60 {
		return string(r[:60]) + "…"
	}
	return s
}
