package registrytest

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"unicode/utf16"
)

// Fields are an object to write, as a list of alternating keys and values. A
// value is a string, an int, a []any or Fields.
type Fields []any

// Web is a service with texts and numbers that YAML and JSON readers like to
// change, such as "yes" and 1.10.
var Web = Fields{
	"name", "web",
	"instances", []any{
		Fields{
			"id", "w1", "address", "10.0.0.1", "port", 443, "version", "1.10", "zone", "1", "tags", []any{"v1", "yes", "a,b"},
			"metadata", Fields{
				"rack", "0012", "account", "123456789012345678", "owner", "Zoë O'Neil", "note", "a: b #c", "peer", "10.0.0.2:9100", "since", "2024-01-31",
			},
		},
		Fields{"id", "w2", "address", "2001:db8::1", "port", 8080},
	},
}

// WebInstances are the instances of [Web] in the node's JSON.
const WebInstances = `{"id":"w1","address":"10.0.0.1","port":443,"health":"unknown","weight":1,"zone":"1","version":"1.10","tags":["v1","yes","a,b"],` +
	`"metadata":{"account":"123456789012345678","note":"a: b #c","owner":"Zoë O'Neil","peer":"10.0.0.2:9100","rack":"0012","since":"2024-01-31"}}` +
	`{"id":"w2","address":"2001:db8::1","port":8080,"health":"unknown","weight":1}`

// A Speller writes the same value in the many ways in which people, editors and
// programs write it.
type Speller struct{ *rand.Rand }

// YAML writes a value in block or flow style, with random quotes and comments,
// and with its keys in random order.
func (s Speller) YAML(v any) string {
	begin := ""
	if s.once() {
		begin = "# written by hand\n---\n"
	}
	return begin + strings.Join(s.block(v), "\n") + "\n"
}

// JSON writes a value with random white space and escapes, and with its keys in
// random order.
func (s Speller) JSON(v any) string {
	return s.flow(v, true) + s.gap(true)
}

// File encodes a text as editors do, with their different encodings and line
// ends.
func (s Speller) File(text string) []byte {
	if s.once() {
		text = strings.ReplaceAll(text, "\n", "\r\n")
	}
	if s.once() {
		text = "\ufeff" + text
	}
	var order binary.AppendByteOrder
	switch s.IntN(4) {
	case 0:
		order = binary.LittleEndian
	case 1:
		order = binary.BigEndian
	default:
		return []byte(text)
	}
	var data []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + strings.TrimPrefix(text, "\ufeff"))) {
		data = order.AppendUint16(data, unit)
	}
	return data
}

func (s Speller) once() bool { return s.IntN(2) == 0 }

// order returns the positions of the keys in random order.
func (s Speller) order(f Fields) []int {
	keys := make([]int, 0, len(f)/2)
	for i := 0; i < len(f); i += 2 {
		keys = append(keys, i)
	}
	s.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	return keys
}

// block returns the lines of a value in block style.
func (s Speller) block(v any) (lines []string) {
	switch v := v.(type) {
	case Fields:
		for _, at := range s.order(v) {
			key := s.scalar(v[at].(string), false)
			lines = append(lines, s.below(key+":", v[at+1])...)
		}
	case []any:
		for _, item := range v {
			if s.once() {
				lines = append(lines, "- "+s.flow(item, false))
				continue
			}
			inner := s.block(item)
			lines = append(lines, "- "+inner[0])
			for _, line := range inner[1:] {
				lines = append(lines, "  "+line)
			}
		}
	default:
		lines = []string{s.flow(v, false)}
	}
	return lines
}

// below returns the lines of a key with its value.
func (s Speller) below(key string, v any) []string {
	text, isText := v.(string)
	_, isNumber := v.(int)
	switch {
	case isText && s.IntN(5) == 0:
		return []string{key + " >-", "  " + text}
	case isText || isNumber:
		return []string{key + " " + s.flow(v, false) + []string{"", "  # checked"}[s.IntN(2)]}
	case s.once():
		return []string{key + " " + s.flow(v, false)}
	}
	lines := []string{key}
	if s.once() {
		lines = append(lines, "", "# below")
	}
	for _, line := range s.block(v) {
		lines = append(lines, "  "+line)
	}
	return lines
}

// flow returns a value in flow style, on one line.
func (s Speller) flow(v any, isJSON bool) string {
	switch v := v.(type) {
	case Fields:
		parts := make([]string, 0, len(v)/2)
		for _, at := range s.order(v) {
			parts = append(parts, s.text(v[at].(string), isJSON)+":"+s.gap(isJSON)+s.flow(v[at+1], isJSON))
		}
		return "{" + strings.Join(parts, ","+s.gap(isJSON)) + "}"
	case []any:
		parts := make([]string, len(v))
		for i, item := range v {
			parts[i] = s.flow(item, isJSON)
		}
		return "[" + strings.Join(parts, ","+s.gap(isJSON)) + "]"
	case int:
		digits := strconv.Itoa(v)
		switch {
		case s.IntN(3) == 0:
			return strconv.Quote(digits)
		case !isJSON && s.IntN(3) == 0:
			return "0" + digits
		}
		return digits
	case string:
		return s.text(v, isJSON)
	}
	panic(fmt.Sprintf("%T cannot be spelled", v))
}

// gap returns random white space for a place where flow style allows it.
func (s Speller) gap(isJSON bool) string {
	if !isJSON {
		return " "
	}
	return []string{"", " ", "\t", "\n  "}[s.IntN(4)]
}

func (s Speller) text(text string, isJSON bool) string {
	if isJSON {
		return s.quoted(text)
	}
	return s.scalar(text, true)
}

// quoted puts a text into double quotes, and escapes some characters that are
// not ASCII.
func (s Speller) quoted(text string) string {
	if s.once() {
		return strconv.QuoteToASCII(text)
	}
	data, err := json.Marshal(text)
	if err != nil {
		panic(err)
	}
	return string(data)
}

// scalar writes a text in YAML with random quotes, or without quotes if it
// needs none.
func (s Speller) scalar(text string, inFlow bool) string {
	needs := strings.Contains(text, ": ") || strings.Contains(text, " #") || inFlow && strings.ContainsAny(text, ",[]{}")
	switch {
	case !needs && s.once():
		return text
	case s.once():
		return "'" + strings.ReplaceAll(text, "'", "''") + "'"
	}
	return s.quoted(text)
}
