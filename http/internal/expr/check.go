package expr

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/go-bexpr/grammar"

	"github.com/edgecache/edgecache/internal/base/suggest"
)

// A fieldType says which operators an expression may use on a field.
type fieldType struct {
	kind   string               // string, integer, number, boolean, list, map or object
	elem   *fieldType           // the type of the elements, for list and map
	fields map[string]fieldType // for object
}

var (
	stringType   = fieldType{kind: "string"}
	integerType  = fieldType{kind: "integer"}
	numberType   = fieldType{kind: "number"}
	booleanType  = fieldType{kind: "boolean"}
	endpointType = fieldType{kind: "object", fields: map[string]fieldType{
		"name": stringType, "address": stringType, "port": integerType, "protocol": stringType, "tls": booleanType, "url": stringType,
	}}
	instanceType = fieldType{kind: "object", fields: map[string]fieldType{
		"id": stringType, "address": stringType, "port": integerType, "protocol": stringType, "tls": booleanType,
		"url": stringType, "health": stringType, "weight": numberType, "priority": integerType, "version": stringType,
		"node": stringType, "region": stringType, "zone": stringType, "registered": stringType,
		"tags": {kind: "list", elem: &stringType}, "metadata": {kind: "map", elem: &stringType},
		"endpoints": {kind: "list", elem: &endpointType},
	}}
)

// maxNested limits how deep any and all may be nested, because each level
// multiplies the time for an instance.
const maxNested = 2

// check checks an expression, so that evaluating it cannot fail. bound has
// the names that the surrounding any and all define, the outermost first.
// check also converts the values of comparisons to the type of their
// fields.
func check(e grammar.Expression, text string, bound []map[string]fieldType) error {
	switch e := e.(type) {
	case *grammar.UnaryExpression:
		return check(e.Operand, text, bound)
	case *grammar.BinaryExpression:
		if err := check(e.Left, text, bound); err != nil {
			return err
		}
		return check(e.Right, text, bound)
	case *grammar.CollectionExpression:
		return checkCollection(e, text, bound)
	case *grammar.MatchExpression:
		t, err := typeOf(e.Selector.Path, bound)
		if err == nil {
			err = checkMatch(t, e)
		}
		if err != nil {
			return errorAt(text, e.Selector, err)
		}
		return nil
	}
	return fmt.Errorf("%T is not supported", e)
}

// errorAt adds a selector and its first place in the text to an error.
func errorAt(text string, s grammar.Selector, err error) error {
	at := strings.Index(text, s.String())
	if at < 0 && len(s.Path) > 0 {
		at = strings.Index(text, s.Path[0])
	}
	return fmt.Errorf("byte %d: %s: %w", max(at, 0)+1, s, err)
}

// typeOf returns the type of the field that a selector names.
func typeOf(path []string, bound []map[string]fieldType) (fieldType, error) {
	t := instanceType
	if len(path) > 0 {
		for _, names := range slices.Backward(bound) {
			if b, ok := names[path[0]]; ok {
				t, path = b, path[1:]
				break
			}
		}
	}
	for _, name := range path {
		switch t.kind {
		case "object":
			next, ok := t.fields[name]
			if !ok {
				return t, unknownName(name, t)
			}
			t = next
		case "map":
			t = *t.elem
		default:
			return t, fmt.Errorf("a %s has no field %q", t.kind, name)
		}
	}
	return t, nil
}

func unknownName(name string, t fieldType) error {
	known := slices.Sorted(maps.Keys(t.fields))
	if near := suggest.Nearest(name, known); near != "" {
		return fmt.Errorf("no field %q; did you mean %q?", name, near)
	}
	return fmt.Errorf("no field %q; there are %s", name, strings.Join(known, ", "))
}

func checkCollection(e *grammar.CollectionExpression, text string, bound []map[string]fieldType) error {
	t, err := typeOf(e.Selector.Path, bound)
	if err == nil && len(bound) == maxNested {
		err = fmt.Errorf("any and all can stand in each other %d deep", maxNested)
	}
	if err == nil && t.kind != "list" && t.kind != "map" {
		err = fmt.Errorf("any and all need a list or a map, this is a %s", t.kind)
	}
	if err != nil {
		return errorAt(text, e.Selector, err)
	}
	inner := map[string]fieldType{}
	first, second := integerType, *t.elem
	if t.kind == "map" {
		first = stringType
	}
	switch b := e.NameBinding; {
	case b.Mode == grammar.CollectionBindDefault && t.kind == "map":
		inner[b.Default] = first
	case b.Mode == grammar.CollectionBindDefault:
		inner[b.Default] = second
	default:
		inner[b.Index], inner[b.Value] = first, second
	}
	return check(e.Inner, text, append(slices.Clone(bound), inner))
}

// checkMatch checks whether an operator and its value fit the type of the
// field.
func checkMatch(t fieldType, e *grammar.MatchExpression) error {
	value := ""
	if e.Value != nil {
		value = e.Value.Raw
	}
	fits := true
	switch e.Operator {
	case grammar.MatchEqual, grammar.MatchNotEqual:
		if t.kind == "list" || t.kind == "map" || t.kind == "object" {
			fits = false
			break
		}
		var err error
		e.Value.Converted, err = convertValue(t, value)
		return err
	case grammar.MatchIn, grammar.MatchNotIn, grammar.MatchContains, grammar.MatchNotContains:
		fits = t.kind == "string" || t.kind == "map" || t.kind == "list" && t.elem.kind == "string"
	case grammar.MatchIsEmpty, grammar.MatchIsNotEmpty:
		fits = t.kind == "string" || t.kind == "map" || t.kind == "list"
	case grammar.MatchIsNil, grammar.MatchIsNotNil:
		fits = false
	case grammar.MatchMatches, grammar.MatchNotMatches:
		fits = t.kind == "string"
	}
	if !fits {
		return fmt.Errorf("the operator %q does not go with a %s", strings.ToLower(e.Operator.String()), t.kind)
	}
	return nil
}

// convertValue converts the value of a comparison to the type of the field.
// Numbers become float64.
func convertValue(t fieldType, value string) (converted any, err error) {
	switch t.kind {
	case "integer":
		var n uint64
		n, err = strconv.ParseUint(value, 0, 64)
		converted = float64(n)
	case "number":
		converted, err = strconv.ParseFloat(value, 64)
	case "boolean":
		converted, err = strconv.ParseBool(value)
	default:
		converted = value
	}
	if err != nil {
		return nil, fmt.Errorf("%q is not a valid %s", value, t.kind)
	}
	return converted, nil
}
