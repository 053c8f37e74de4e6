package http

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/internal/base/suggest"
	"github.com/edgecache/edgecache/internal/base/units"
)

// A bodyError says what is wrong with the JSON in a request, and in which
// field.
type bodyError struct {
	field  string // as in "services[0].name"; "": the whole body
	detail string
}

func (e *bodyError) Error() string {
	if e.field == "" {
		return "body: " + e.detail
	}
	return e.field + ": " + e.detail
}

// Unwrap returns the problem that the client gets.
func (e *bodyError) Unwrap() error { return problem.BadRequest(e.field, "%s", e.Error()) }

// A fieldDecoder decodes the value of one field. path is the field's place in
// the body. If the error is no bodyError, the caller adds the path.
type fieldDecoder func(raw []byte, path string) error

// decodeObject reads a JSON object, and calls the decoder of each field. It
// returns an error that names the field if a field is unknown, occurs twice or
// has the wrong type, and also if anything follows the object. The names of
// fields are case-sensitive.
func decodeObject(raw []byte, path string, fields map[string]fieldDecoder) error {
	dec := json.NewDecoder(bytes.NewReader(raw))
	start, err := dec.Token()
	if err != nil {
		return syntaxError(path, err, dec.InputOffset())
	}
	if start != json.Delim('{') {
		return &bodyError{path, "a JSON object expected"}
	}
	seen := make(map[string]bool, len(fields))
	for dec.More() {
		token, err := dec.Token()
		if err != nil {
			return syntaxError(path, err, dec.InputOffset())
		}
		name, _ := token.(string)
		at := joinPath(path, name)
		var value json.RawMessage
		if err := dec.Decode(&value); err != nil {
			return syntaxError(at, err, dec.InputOffset())
		}
		decode := fields[name]
		switch {
		case decode == nil:
			return &bodyError{at, unknownField(name, fields)}
		case seen[name]:
			return &bodyError{at, "given more than once"}
		}
		seen[name] = true
		if err := inField(decode(value, at), at); err != nil {
			return err
		}
	}
	if _, err := dec.Token(); err != nil {
		return syntaxError(path, err, dec.InputOffset())
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return &bodyError{path, fmt.Sprintf("more follows the object at byte %d; one JSON object expected", dec.InputOffset())}
	}
	return nil
}

// decodeArray reads a JSON array of at most limit values.
func decodeArray(limit int, each fieldDecoder) fieldDecoder {
	return func(raw []byte, path string) error {
		if len(raw) == 0 || raw[0] != '[' {
			return errors.New("an array expected")
		}
		var values []json.RawMessage
		if err := json.Unmarshal(raw, &values); err != nil {
			return err
		}
		if len(values) > limit {
			return fmt.Errorf("%d values, the most is %d", len(values), limit)
		}
		for i, v := range values {
			at := path + "[" + strconv.Itoa(i) + "]"
			if err := inField(each(v, at), at); err != nil {
				return err
			}
		}
		return nil
	}
}

// decodeString decodes a string. null is an error.
func decodeString(into *string) fieldDecoder {
	return func(raw []byte, _ string) error {
		if len(raw) == 0 || raw[0] != '"' {
			return errors.New("a string expected")
		}
		return json.Unmarshal(raw, into)
	}
}

// decodeBool decodes true or false.
func decodeBool(into *bool) fieldDecoder {
	return func(raw []byte, _ string) error {
		switch string(raw) {
		case "true":
			*into = true
		case "false":
			*into = false
		default:
			return errors.New("true or false expected")
		}
		return nil
	}
}

// decodeDuration decodes a duration in the syntax of Go. It must be above zero,
// and at most limit.
func decodeDuration(into *time.Duration, limit time.Duration) fieldDecoder {
	return func(raw []byte, path string) error {
		var text string
		if err := decodeString(&text)(raw, path); err != nil {
			return errors.New(`a duration in a string expected, as in "2s"`)
		}
		d, err := units.ParseDuration(text)
		if err != nil || d <= 0 || d > limit {
			return fmt.Errorf(`%q: a duration above 0 and at most %s expected, as in "2s"`, text, limit)
		}
		*into = d
		return nil
	}
}

func joinPath(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

func inField(err error, at string) error {
	var known *bodyError
	if err == nil || errors.As(err, &known) {
		return err
	}
	return &bodyError{at, err.Error()}
}

func syntaxError(path string, err error, offset int64) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return &bodyError{path, "a JSON object expected, the body ends too early"}
	}
	return &bodyError{path, fmt.Sprintf("not JSON near byte %d: %v", offset, err)}
}

func unknownField(name string, fields map[string]fieldDecoder) string {
	known := slices.Sorted(maps.Keys(fields))
	if near := suggest.Nearest(name, known); near != "" {
		return fmt.Sprintf("unknown field; did you mean %q?", near)
	}
	return fmt.Sprintf("unknown field; known are %v", known)
}
