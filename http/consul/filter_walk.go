package consul

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/go-bexpr/grammar"

	"github.com/edgecache/edgecache/http/internal/expr"
)

// A walk evaluates a filter for one item. In Consul's language, a selector leads
// through lists: Checks.Status == "critical" holds if one of the checks is
// critical. Newer versions of go-bexpr want any Checks as c { c.Status == "critical" }
// or Checks.0.Status instead, which a walk understands, too.
type walk struct {
	meter expr.Meter
	item  reflect.Value
	names *binding
}

// A binding is a name that any or all define for the present element.
type binding struct {
	name  string
	value reflect.Value
	outer *binding
}

func (w walk) holds(e grammar.Expression) (bool, error) {
	if err := w.meter.Spend(1); err != nil {
		return false, err
	}
	switch e := e.(type) {
	case *grammar.UnaryExpression:
		ok, err := w.holds(e.Operand)
		return !ok, err
	case *grammar.BinaryExpression:
		ok, err := w.holds(e.Left)
		if err != nil || ok == (e.Operator == grammar.BinaryOpOr) {
			return ok, err
		}
		return w.holds(e.Right)
	case *grammar.CollectionExpression:
		return w.test(&test{e.Selector, e.Op == grammar.CollectionOpAll, func(v reflect.Value) (bool, error) { return w.within(e, v) }})
	}
	m := e.(*grammar.MatchExpression)
	return w.test(&test{m.Selector, m.Operator.NotPresentDisposition(), func(v reflect.Value) (bool, error) {
		op, negated := opposites[m.Operator]
		if !negated {
			op = m.Operator
		}
		ok, err := w.compare(m, op, v)
		return ok != negated, err
	}})
}

// A test is a question about the value to which a selector leads.
type test struct {
	selector grammar.Selector
	ifAbsent bool // the answer if a map lacks a key of the selector
	ask      func(reflect.Value) (bool, error)
}

func (w walk) test(t *test) (bool, error) {
	path := t.selector.Path
	for b := w.names; b != nil; b = b.outer {
		if b.name == path[0] {
			return w.follow(t, path[1:], b.value)
		}
	}
	return w.follow(t, path, w.item)
}

// follow follows the rest of a selector from a value, and tests what is there.
func (w walk) follow(t *test, path []string, v reflect.Value) (bool, error) {
	if len(path) == 0 {
		return t.ask(v)
	}
	switch v.Kind() {
	case reflect.Struct:
		if field := v.FieldByName(path[0]); field.IsValid() {
			return w.follow(t, path[1:], field)
		}
	case reflect.Map:
		if value := v.MapIndex(reflect.ValueOf(path[0])); value.IsValid() {
			return w.follow(t, path[1:], value)
		}
		return t.ifAbsent, nil
	case reflect.Slice:
		return w.followList(t, path, v)
	}
	return false, invalidSelector(t.selector)
}

// followList goes on from the element whose index comes next in the selector or,
// if none does, from each element until the test holds.
func (w walk) followList(t *test, path []string, list reflect.Value) (bool, error) {
	if i, ok := listIndex(path[0]); ok {
		if i < 0 || i >= int64(list.Len()) {
			return false, nil
		}
		return w.follow(t, path[1:], list.Index(int(i)))
	}
	for i := range list.Len() {
		if err := w.meter.Spend(1); err != nil {
			return false, err
		}
		if ok, err := w.follow(t, path, list.Index(i)); ok || err != nil {
			return ok, err
		}
	}
	return false, nil
}

// within evaluates any and all. It stops at the first element that decides the
// result.
func (w walk) within(e *grammar.CollectionExpression, over reflect.Value) (bool, error) {
	if over.Kind() != reflect.Slice && over.Kind() != reflect.Map {
		return false, fmt.Errorf("selector %q: any and all need a list or a map", e.Selector)
	}
	decides, inner := e.Op == grammar.CollectionOpAny, w
	for key, value := range over.Seq2() {
		switch b := e.NameBinding; {
		case b.Mode != grammar.CollectionBindDefault:
			inner.names = &binding{b.Value, value, &binding{b.Index, key, w.names}}
		case over.Kind() == reflect.Map:
			inner.names = &binding{b.Default, key, w.names}
		default:
			inner.names = &binding{b.Default, value, w.names}
		}
		if ok, err := inner.holds(e.Inner); ok == decides || err != nil {
			return ok, err
		}
	}
	return !decides, nil
}

// opposites are the operators that hold where another one does not.
var opposites = map[grammar.MatchOperator]grammar.MatchOperator{
	grammar.MatchNotEqual: grammar.MatchEqual, grammar.MatchNotIn: grammar.MatchIn, grammar.MatchNotContains: grammar.MatchContains,
	grammar.MatchIsNotEmpty: grammar.MatchIsEmpty, grammar.MatchNotMatches: grammar.MatchMatches, grammar.MatchIsNotNil: grammar.MatchIsNil,
}

// compare evaluates m with op, which is not one of the opposites.
func (w walk) compare(m *grammar.MatchExpression, op grammar.MatchOperator, v reflect.Value) (bool, error) {
	kind := v.Kind()
	collection := kind == reflect.Slice || kind == reflect.Map
	switch op {
	case grammar.MatchEqual:
		switch {
		case kind == reflect.String:
			return v.String() == m.Value.Raw, nil
		case kind == reflect.Bool:
			want, err := strconv.ParseBool(m.Value.Raw)
			return v.Bool() == want, err
		case v.CanInt():
			want, err := strconv.ParseInt(m.Value.Raw, 0, 64)
			return v.Int() == want, err
		case v.CanUint():
			want, err := strconv.ParseUint(m.Value.Raw, 0, 64)
			return v.Uint() == want, err
		}
	case grammar.MatchIn, grammar.MatchContains:
		switch list := v.Interface().(type) {
		case string:
			return strings.Contains(list, m.Value.Raw), nil
		case []string:
			return slices.Contains(list, m.Value.Raw), nil
		}
		if kind == reflect.Map {
			return v.MapIndex(reflect.ValueOf(m.Value.Raw)).IsValid(), nil
		}
	case grammar.MatchIsEmpty:
		if collection || kind == reflect.String {
			return v.Len() == 0, nil
		}
	case grammar.MatchIsNil:
		if collection || kind == reflect.Struct {
			return collection && v.IsNil(), nil
		}
	case grammar.MatchMatches:
		if kind == reflect.String {
			return expr.MatchPattern(m, v.String(), w.meter)
		}
	}
	return false, fmt.Errorf("invalid match operator %q for selector %q", m.Operator, m.Selector)
}
