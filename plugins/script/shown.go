package script

import (
	"regexp"
	"slices"
	"strings"

	"github.com/tdewolff/parse/v2"
	"github.com/tdewolff/parse/v2/js"
)

// A Worker that decides by a country which the node does not know would block nobody, so such a read fails. But many
// Workers only log the country, or put it into a header. The engine cannot tell these apart when the value is read,
// so the syntax tree does: it follows each read, also through variables, and any use that it does not know may decide.

var mentionsCloudflare = regexp.MustCompile(`(?i)\bcf\b`)

// OnlyShown returns those of some names that a script reads, each with whether it only logs the value, or puts it into a message.
// A name is that of a property of any object, or of a header in lower case. A script that cannot be parsed has none.
func OnlyShown(text []byte, names []string) map[string]bool {
	shown := map[string]bool{}
	if !mentionsCloudflare.Match(text) {
		return shown
	}
	tree, err := js.Parse(parse.NewInputBytes(slices.Clip(text)), js.Options{})
	if err != nil {
		return shown
	}
	f := &flow{names: names, reads: map[string][]*place{}, uses: map[*js.Var][]*place{}, followed: map[*js.Var]bool{}}
	js.Walk(f, tree)
	for name, places := range f.reads {
		clear(f.followed)
		shown[name] = f.allShown(places)
	}
	return shown
}

// A place is a node of the syntax tree, with the way to it.
type place struct {
	node   js.INode
	parent *place
}

// A flow follows values through a script.
type flow struct {
	names    []string
	at       *place
	reads    map[string][]*place // by name
	uses     map[*js.Var][]*place
	followed map[*js.Var]bool
}

// Enter implements [js.IVisitor].
func (f *flow) Enter(n js.INode) js.IVisitor {
	f.at = &place{n, f.at}
	name := ""
	switch n := n.(type) {
	case *js.Var:
		f.uses[declared(n)] = append(f.uses[declared(n)], f.at)
	case *js.DotExpr:
		name = n.Y.String()
	case *js.IndexExpr:
		name = textOf(n.Y)
	case *js.BindingObjectItem:
		if n.Key != nil {
			name = strings.Trim(string(n.Key.Literal.Data), `"'`)
		}
	case *js.LiteralExpr:
		if header := strings.ToLower(textOf(n)); strings.Contains(header, "-") {
			name = header
		}
	}
	if slices.Contains(f.names, name) {
		f.reads[name] = append(f.reads[name], f.at)
	}
	return f
}

// Exit implements [js.IVisitor].
func (f *flow) Exit(js.INode) { f.at = f.at.parent }

func (f *flow) allShown(places []*place) bool {
	return !slices.ContainsFunc(places, func(p *place) bool { return !f.isShown(p) })
}

// isShown reports whether the value at a place is only shown.
func (f *flow) isShown(p *place) bool {
	switch n := p.node.(type) {
	case *js.BindingObjectItem:
		return f.isShownIn(n.Value.Binding)
	case *js.LiteralExpr: // the name of a header
		call, callee, position := callAround(p)
		_, method, _ := strings.Cut(callee, ".")
		return position == 0 && (method == "get" || method == "header") && f.isShown(call) ||
			position == 0 && slices.Contains([]string{"set", "append", "delete", "has"}, method)
	}
	switch up := p.parent.node.(type) {
	case *js.ExprStmt:
		return true
	case *js.GroupExpr, *js.TemplatePart, *js.ObjectExpr, *js.Element, *js.ArrayExpr:
		return f.isShown(p.parent)
	case *js.TemplateExpr:
		return up.Tag == nil && f.isShown(p.parent)
	case *js.Property:
		return f.isShown(p.parent)
	case *js.CondExpr:
		return js.INode(up.Cond) != p.node && f.isShown(p.parent)
	case *js.BindingElement:
		return js.INode(up.Binding) == p.node || f.isShownIn(up.Binding)
	case *js.BinaryExpr:
		if up.Op == js.EqToken {
			return js.INode(up.X) == p.node || f.isShownIn(up.X) && f.isShown(p.parent)
		}
		return (up.Op == js.AddToken || up.Op == js.OrToken || up.Op == js.NullishToken) && f.isShown(p.parent)
	case *js.Arg:
		return f.isShownByCall(p)
	}
	return false
}

// isShownIn reports whether the target of an assignment is a variable whose value is only shown.
func (f *flow) isShownIn(target js.INode) bool {
	v, ok := target.(*js.Var)
	if !ok || declared(v).Decl == js.NoDecl { // a global variable is a property too
		return false
	}
	if v = declared(v); f.followed[v] {
		return true
	}
	f.followed[v] = true
	return f.allShown(f.uses[v])
}

// isShownByCall is isShown for an argument.
func (f *flow) isShownByCall(p *place) bool {
	call, callee, position := callAround(p)
	switch owner, method, _ := strings.Cut(callee, "."); {
	case owner == "console", callee == "Response", callee == "Response.json":
		return true
	case callee == "fetch", callee == "Request": // a URL with the value may ask for a decision
		return position == 1
	case method == "set", method == "append":
		return position == 1 && textOf(p.parent.parent.node.(*js.Args).List[0].Value) != ""
	}
	return slices.Contains([]string{"JSON.stringify", "String", "encodeURIComponent", "Headers"}, callee) && f.isShown(call)
}

// callAround returns the call of which a place is an argument, and its position there, or -1. The callee has the
// form name, owner.method, or .method if the owner is no global variable.
func callAround(p *place) (call *place, callee string, position int) {
	arg, ok := p.parent.node.(*js.Arg)
	if !ok {
		return nil, "", -1
	}
	for args := p.parent.parent.node.(*js.Args).List; &args[position] != arg; {
		position++
	}
	var function js.IExpr
	switch call = p.parent.parent.parent; n := call.node.(type) {
	case *js.CallExpr:
		function = n.X
	case *js.NewExpr:
		function = n.X
	}
	if dot, ok := function.(*js.DotExpr); ok {
		return call, globalName(dot.X) + "." + dot.Y.String(), position
	}
	return call, globalName(function), position
}

func globalName(x js.IExpr) string {
	if v, ok := x.(*js.Var); ok && declared(v).Decl == js.NoDecl {
		return string(v.Name())
	}
	return ""
}

// declared returns the variable that stands for all uses of the same one.
func declared(v *js.Var) *js.Var {
	for v.Link != nil {
		v = v.Link
	}
	return v
}

// textOf returns the content of a string literal, or "".
func textOf(x js.IExpr) string {
	if literal, ok := x.(*js.LiteralExpr); ok && literal.TokenType == js.StringToken {
		return string(literal.Data[1 : len(literal.Data)-1])
	}
	return ""
}
