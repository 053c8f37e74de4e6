package strictyaml

import (
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/units"
)

// scalar reads a value that is a single word of YAML. The characters that were
// typed count, with or without quotes. So where a text is expected, 1.10 stays
// "1.10".
func (d *decoder) scalar(n *node, v reflect.Value, path string) {
	if n.kind > kindText {
		d.mistakes.at(path, n.position, "%s expected, found %s", wanted(v.Type()), n.describe())
		return
	}
	if err := setScalar(v, n.text); err != nil {
		d.mistakes.at(path, n.position, "%s", err)
	}
}

// plain returns a scalar in the type that its form suggests: nil, a bool, a
// number or a string.
func (n *node) plain() any {
	switch n.kind {
	case kindNull:
		return nil
	case kindBool:
		return strings.EqualFold(n.text, "true")
	case kindNumber:
		if json.Valid([]byte(n.text)) {
			return numberOf(n.text)
		}
		if digits, base := numberBase(n.text); base == 0 || !strings.HasPrefix(strings.TrimLeft(digits, "+-"), "0") {
			if i, err := strconv.ParseInt(digits, base, 64); err == nil {
				return i // such as 0x1f or 1_000
			}
		}
	}
	return n.text
}

// A Number is a number that no Go type would write as it was typed, such as
// 1.10 or 1e3.
type Number string

// MarshalJSON implements [json.Marshaler].
func (n Number) MarshalJSON() ([]byte, error) { return []byte(n), nil }

// MarshalYAML returns the text of the number. The YAML library calls it.
func (n Number) MarshalYAML() ([]byte, error) { return []byte(n), nil }

func numberOf(text string) any {
	if i, err := strconv.ParseInt(text, 10, 64); err == nil && strconv.FormatInt(i, 10) == text {
		return i
	}
	if f, err := strconv.ParseFloat(text, 64); err == nil && strconv.FormatFloat(f, 'f', -1, 64) == text && strings.Contains(text, ".") {
		return f
	}
	return Number(text)
}

// isText reports whether values of type t are written as a string.
func isText(t reflect.Type) bool {
	return t.Kind() == reflect.String || t == reflect.TypeFor[time.Duration]() || ReadsText(t)
}

// ReadsText reports whether t reads text itself, so that its errors say what it
// expects.
func ReadsText(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

// IsScalar reports whether values of type t are written as a single word or
// text.
func IsScalar(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Bool, reflect.Float64, reflect.Int, reflect.Int32, reflect.Int64, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return true
	}
	return isText(t)
}

// setScalar sets v to the value that a text stands for.
func setScalar(v reflect.Value, text string) error {
	var err error
	if u, ok := v.Addr().Interface().(encoding.TextUnmarshaler); ok {
		if err = u.UnmarshalText([]byte(text)); err != nil && shown(text) != text {
			err = errors.New(strings.ReplaceAll(err.Error(), strconv.Quote(text), strconv.Quote(shown(text))))
		}
		return err
	}
	switch {
	case v.Type() == reflect.TypeFor[time.Duration]():
		var d time.Duration
		if d, err = units.ParseDuration(text); err == nil {
			v.SetInt(int64(d))
		}
	case v.Kind() == reflect.String:
		v.SetString(text)
	case v.Kind() == reflect.Bool:
		var b bool
		if b, err = parseBool(text); err == nil {
			v.SetBool(b)
		}
	case v.Kind() == reflect.Float64:
		var f float64
		if f, err = strconv.ParseFloat(text, 64); err == nil {
			v.SetFloat(f)
		}
	case v.CanInt():
		var n int64
		if n, err = parseInt(text, v.Type().Bits()); err == nil {
			v.SetInt(n)
		}
	default:
		var n uint64
		if n, err = parseUint(text, v.Type().Bits()); err == nil {
			v.SetUint(n)
		}
	}
	if err != nil {
		return fmt.Errorf("%q: %s expected", shown(text), wanted(v.Type()))
	}
	return nil
}

// shown returns a text in the form in which mistakes may repeat it. A text that
// is longer than any number or duration may be a secret in the wrong place, so
// it is hidden.
func shown(text string) string {
	const most = 12
	if len(text) > most {
		return string(hidden)
	}
	return text
}

// parseInt reads a whole number. The number is decimal, even with zeros in
// front, unless it begins with 0x, 0o or 0b.
func parseInt(text string, bits int) (int64, error) {
	text, base := numberBase(text)
	return strconv.ParseInt(text, base, bits)
}

func parseUint(text string, bits int) (uint64, error) {
	text, base := numberBase(text)
	return strconv.ParseUint(text, base, bits)
}

func numberBase(text string) (digits string, base int) {
	digits = strings.ReplaceAll(text, "_", "")
	if unsigned := strings.TrimLeft(digits, "+-"); len(unsigned) > 1 && unsigned[0] == '0' && strings.ContainsAny(unsigned[1:2], "xXoObB") {
		return digits, 0
	}
	return digits, 10
}

// parseBool also accepts the words that YAML 1.1 accepted.
func parseBool(text string) (bool, error) {
	switch strings.ToLower(text) {
	case "yes", "on":
		return true, nil
	case "no", "off":
		return false, nil
	}
	return strconv.ParseBool(text)
}

// wanted describes how a value of type t is written.
func wanted(t reflect.Type) string {
	switch {
	case t == reflect.TypeFor[time.Duration]():
		return "a duration like 250ms or 36h"
	case isText(t):
		return "a string"
	case t.Kind() == reflect.Bool:
		return "true or false"
	case t.Kind() == reflect.Float64:
		return "a number"
	}
	return "a whole number"
}
