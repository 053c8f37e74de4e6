package expr

import (
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-bexpr/grammar"

	"github.com/edgecache/edgecache/registry"
)

// An operand is the value of a field of an instance. kind, which is one of the
// kinds of fieldType, tells which of the other fields has the value.
type operand struct {
	kind      string
	text      string
	number    float64 // for integer and number
	yes       bool
	texts     []string
	pairs     registry.Metadata
	endpoints []registry.Endpoint
	endpoint  *registry.Endpoint
}

// A binding is a name that any or all define for the present element.
type binding struct {
	name  string
	value operand
	outer *binding
}

// An evaluation keeps the first error of its meter.
type evaluation struct {
	meter Meter
	err   error
}

// step counts one step, and reports whether the evaluation goes on.
func (ev *evaluation) step() bool {
	if ev.err == nil {
		ev.err = ev.meter.Spend(1)
	}
	return ev.err == nil
}

// holds reports whether a checked expression is true for an instance. If ev.err is
// set afterwards, the result means nothing.
func (ev *evaluation) holds(e grammar.Expression, in *registry.Instance, names *binding) bool {
	switch e := e.(type) {
	case *grammar.UnaryExpression:
		return !ev.holds(e.Operand, in, names)
	case *grammar.BinaryExpression:
		left := ev.holds(e.Left, in, names)
		if left == (e.Operator == grammar.BinaryOpOr) {
			return left
		}
		return ev.holds(e.Right, in, names)
	case *grammar.CollectionExpression:
		return ev.holdsWithin(e, in, names)
	case *grammar.MatchExpression:
		return ev.step() && ev.compare(e, in, names)
	}
	return false
}

// holdsWithin evaluates any and all. It stops at the first element that decides
// the result.
func (ev *evaluation) holdsWithin(e *grammar.CollectionExpression, in *registry.Instance, names *binding) bool {
	over, _ := find(e.Selector.Path, in, names)
	decides := e.Op == grammar.CollectionOpAny
	for i := range len(over.texts) + len(over.pairs) + len(over.endpoints) {
		if !ev.step() {
			return false
		}
		var key, value operand
		switch {
		case over.pairs != nil:
			key, value = textOperand(over.pairs[i].Key), textOperand(over.pairs[i].Value)
		case over.texts != nil:
			key, value = operand{kind: "integer", number: float64(i)}, textOperand(over.texts[i])
		default:
			key, value = operand{kind: "integer", number: float64(i)}, operand{kind: "object", endpoint: &over.endpoints[i]}
		}
		b := e.NameBinding
		inner := &binding{b.Value, value, &binding{b.Index, key, names}}
		if b.Mode == grammar.CollectionBindDefault {
			inner = &binding{b.Default, value, names}
			if over.pairs != nil {
				inner.value = key
			}
		}
		if ev.holds(e.Inner, in, inner) == decides {
			return decides
		}
	}
	return !decides
}

// compare evaluates a single comparison.
func (ev *evaluation) compare(e *grammar.MatchExpression, in *registry.Instance, names *binding) bool {
	v, present := find(e.Selector.Path, in, names)
	if !present {
		return e.Operator.NotPresentDisposition()
	}
	switch e.Operator {
	case grammar.MatchEqual:
		return v.equals(e.Value.Converted)
	case grammar.MatchNotEqual:
		return !v.equals(e.Value.Converted)
	case grammar.MatchIn, grammar.MatchContains:
		return v.contains(e.Value.Raw)
	case grammar.MatchNotIn, grammar.MatchNotContains:
		return !v.contains(e.Value.Raw)
	case grammar.MatchIsEmpty:
		return v.empty()
	case grammar.MatchIsNotEmpty:
		return !v.empty()
	case grammar.MatchMatches, grammar.MatchNotMatches:
		var matches bool
		matches, ev.err = MatchPattern(e, v.text, ev.meter)
		return matches == (e.Operator == grammar.MatchMatches)
	}
	return false
}

func (v *operand) equals(value any) bool {
	switch value := value.(type) {
	case float64:
		return v.number == value
	case bool:
		return v.yes == value
	}
	return v.text == value
}

func (v *operand) contains(text string) bool {
	if v.kind == "string" {
		return strings.Contains(v.text, text)
	}
	_, isKey := v.pairs.Get(text)
	return isKey || slices.Contains(v.texts, text)
}

func (v *operand) empty() bool {
	return v.text == "" && len(v.texts)+len(v.pairs)+len(v.endpoints) == 0
}

// find returns the value for a checked selector. Only a key of the metadata can
// be missing.
func find(path []string, in *registry.Instance, names *binding) (v operand, present bool) {
	for names != nil && names.name != path[0] {
		names = names.outer
	}
	if names != nil {
		v = names.value
	} else {
		v = fieldOf(in, path[0])
	}
	for _, name := range path[1:] {
		if v.kind == "object" {
			v = endpointField(v.endpoint, name)
			continue
		}
		text, ok := v.pairs.Get(name)
		if !ok {
			return v, false
		}
		v = textOperand(text)
	}
	return v, true
}

func textOperand(s string) operand    { return operand{kind: "string", text: s} }
func numberOperand(n float64) operand { return operand{kind: "number", number: n} }
func textsOperand(s []string) operand { return operand{kind: "list", texts: s} }

// fieldOf returns a field of an instance by its JSON name. The fields of the
// main endpoint count as fields of the instance.
func fieldOf(in *registry.Instance, name string) operand {
	switch name {
	case "id":
		return textOperand(in.ID)
	case "health":
		return textOperand(in.Health.String())
	case "weight":
		return numberOperand(float64(in.Weight) / registry.DefaultWeight)
	case "priority":
		return numberOperand(float64(in.Priority))
	case "version":
		return textOperand(in.Version)
	case "node":
		return textOperand(in.Node)
	case "region":
		return textOperand(in.Region)
	case "zone":
		return textOperand(in.Zone)
	case "registered":
		if in.Registered == 0 {
			return textOperand("")
		}
		return textOperand(time.UnixMilli(in.Registered).UTC().Format(time.RFC3339Nano))
	case "tags":
		return textsOperand(in.Tags)
	case "metadata":
		return operand{kind: "map", pairs: in.Metadata}
	case "endpoints":
		return operand{kind: "list", endpoints: in.Endpoints}
	}
	main := in.Main()
	return endpointField(&main, name)
}

func endpointField(e *registry.Endpoint, name string) operand {
	switch name {
	case "name":
		return textOperand(e.Name)
	case "address":
		return textOperand(e.Address)
	case "port":
		return numberOperand(float64(e.Port))
	case "protocol":
		return textOperand(e.Protocol)
	case "tls":
		return operand{kind: "boolean", yes: e.TLS}
	}
	return textOperand(e.URL)
}
