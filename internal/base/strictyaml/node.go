package strictyaml

import (
	"fmt"
	"slices"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
)

// A node is a value in a document. Aliases are resolved, and merge keys (<<)
// expanded. An alias shares the node to which it refers.
type node struct {
	kind
	text     string // of a scalar, as it was typed
	position        // the place where it begins
	items    []*node
	pairs    []pair
	piece    *piece // of kindPiece
	least    int    // the result of leastBytes; 0: not known yet
}

type kind uint8

const (
	kindNull kind = iota
	kindBool
	kindNumber
	kindText // anything else, and everything in quotes
	kindList
	kindMap
	kindPiece // stands for each item of a piece in its list
)

// A pair is a key and its value.
type pair struct {
	key string
	position
	value *node
}

// describe says what kind of value n is. It does not show the value, which may
// be a secret in the wrong place.
func (n *node) describe() string {
	switch n.kind {
	case kindNull:
		return "nothing"
	case kindMap:
		return "keys and values"
	case kindList:
		return "a list"
	case kindNumber:
		return "a number"
	case kindBool:
		return n.text
	}
	return "a text"
}

// maxMerged returns how many pairs all merge keys of the document may add. The
// limit grows with the text, so that each item of a long list may have defaults.
func (d *Document) maxMerged() int { return max(100_000, len(d.text)/4) }

// A builder makes nodes out of the parser's tree.
type builder struct {
	d       *Document
	anchors map[string]anchor
	merged  int
	path    []step // leads to the value that is being read
	errs    []error

	pieces []*piece // those that are still to come
	within *piece   // the one that is being read
	room   int      // how many more bytes of JSON the pieces may keep
	unfit  bool     // a piece is not what it seemed to be
}

func (d *Document) newBuilder(pieces []*piece) *builder {
	return &builder{d: d, anchors: map[string]anchor{}, pieces: pieces, room: d.most}
}

// document returns the root of the document. A second document is a mistake.
func (b *builder) document(docs []*ast.DocumentNode) (root *node) {
	for _, doc := range docs {
		switch {
		case doc.Body == nil || doc.Body.Type() == ast.CommentType:
		case root != nil:
			b.errorAt(tokenOf(doc.Body), "only one document is allowed, a second one begins here")
			b.skipPieces(positionOf(tokenOf(doc.Body)).line)
		default:
			root = b.build(doc.Body)
		}
	}
	return root
}

type anchor struct {
	value *node  // nil after a mistake
	open  bool   // its value is still being read
	in    *piece // nil: in the outline
}

// A step leads from a value to one of its parts: the value of a key or, if key
// is "", an item of a list.
type step struct {
	key  string
	item int
}

func (b *builder) errorAt(t *token.Token, format string, args ...any) {
	err := b.d.errorAt(t, format, args...)
	for _, s := range b.path {
		if s.key != "" {
			err.Path = joinPath(err.Path, s.key)
		} else {
			err.Path += fmt.Sprintf("[%d]", s.item)
		}
	}
	b.errs = append(b.errs, err)
}

// part builds the node of a part.
func (b *builder) part(s step, n ast.Node) *node {
	b.path = append(b.path, s)
	value := b.build(n)
	b.path = b.path[:len(b.path)-1]
	return value
}

// build returns the node of a value, or nil after a mistake.
func (b *builder) build(n ast.Node) *node {
	switch n := n.(type) {
	case *ast.AnchorNode:
		name := n.Name.GetToken().Value
		b.anchors[name] = anchor{open: true, in: b.within}
		value := b.build(n.Value)
		b.anchors[name] = anchor{value: value, in: b.within}
		return value
	case *ast.AliasNode:
		name := n.Value.GetToken().Value
		target, known := b.anchors[name]
		if known && b.within != nil && target.in != b.within {
			b.within.borrowed[name] = target
		}
		switch {
		case !known:
			b.errorAt(n.GetToken(), "there is no such anchor above; a text that begins with * needs quotes")
		case target.open:
			b.errorAt(n.GetToken(), "the value of &%s contains itself", name)
		}
		return target.value
	case *ast.TagNode:
		return b.tagged(n)
	case *ast.MappingNode:
		return b.mapping(n, n.MapRange())
	case *ast.MappingValueNode:
		return b.mapping(n, n.MapRange())
	case *ast.SequenceNode:
		list := b.list(n.Values, 0)
		list.position = positionOf(tokenOf(n))
		return list
	}
	return scalarOf(n)
}

// list reads items, of which the first has the given index.
func (b *builder) list(items []ast.Node, index int) *node {
	list := &node{kind: kindList, items: make([]*node, 0, len(items))}
	for _, item := range items {
		if !b.unfit && b.within == nil && len(b.pieces) > 0 && isStandIn(item, b.pieces[0].line) {
			index += b.piece(list, index)
			continue
		}
		if value := b.part(step{item: index}, item); value != nil {
			list.items = append(list.items, value)
		}
		index++
	}
	return list
}

// scalarOf returns the node of a value that has no parts.
func scalarOf(n ast.Node) *node {
	t := n.GetToken()
	s := &node{kind: kindText, text: t.Value, position: positionOf(t)}
	switch n := n.(type) {
	case *ast.NullNode:
		s.kind, s.text = kindNull, ""
	case *ast.BoolNode:
		s.kind = kindBool
	case *ast.IntegerNode, *ast.FloatNode:
		s.kind = kindNumber
	case *ast.StringNode:
		s.text = n.Value
	case *ast.LiteralNode:
		s.text = n.Value.Value
	}
	return s
}

// knownTags have no effect, because they only repeat what the value shows.
var knownTags = []string{"!!map", "!!seq", "!!int", "!!float", "!!bool", "!!null", "!!timestamp", "!"}

func (b *builder) tagged(n *ast.TagNode) *node {
	value := b.build(n.Value)
	switch tag := n.Start.Value; {
	case value == nil:
	case tag == "!!str" && value.kind <= kindText:
		text := *value // others may share the node through an alias
		text.kind = kindText
		return &text
	case slices.Contains(knownTags, tag):
	default:
		b.errorAt(n.Start, "a tag that is not known here; a text that begins with ! needs quotes")
		return nil
	}
	return value
}

// mapping reads keys and values. A key of the mapping itself wins over a merged
// key. Among merged keys, the first one wins.
func (b *builder) mapping(n ast.Node, it *ast.MapNodeIter) *node {
	m := &node{kind: kindMap, position: positionOf(tokenOf(n))}
	var merged []ast.Node
	seen := map[string]bool{}
	for it.Next() {
		if it.Key().IsMergeKey() {
			merged = append(merged, it.Value())
			continue
		}
		at := keyToken(it.Key())
		if at == nil {
			b.errorAt(it.Key().GetToken(), "a key that is a text expected")
			continue
		}
		if seen[at.Value] {
			b.path = append(b.path, step{key: at.Value})
			b.errorAt(at, "the key is there twice")
			b.path = b.path[:len(b.path)-1]
			continue
		}
		seen[at.Value] = true
		if value := b.part(step{key: at.Value}, it.Value()); value != nil {
			m.pairs = append(m.pairs, pair{at.Value, positionOf(at), value})
		}
	}
	for _, source := range merged {
		b.merge(m, seen, b.build(source), source.GetToken())
	}
	return m
}

func (b *builder) merge(m *node, seen map[string]bool, from *node, at *token.Token) {
	switch {
	case from == nil:
	case from.kind == kindPiece: // its nodes are gone
		b.unfit = true
	case from.kind == kindMap:
		most := b.d.maxMerged()
		if b.merged += len(from.pairs); b.merged > most {
			if b.merged-len(from.pairs) <= most {
				b.errorAt(at, "merge keys (<<) repeat more than %d values", most)
			}
			return
		}
		for _, p := range from.pairs {
			if !seen[p.key] {
				seen[p.key] = true
				m.pairs = append(m.pairs, p)
			}
		}
	case from.kind == kindList:
		for _, item := range from.items {
			if item.kind == kindList {
				b.errorAt(at, "<< merges a mapping, or a list of mappings")
				return
			}
			b.merge(m, seen, item, at)
		}
	default:
		b.errorAt(at, "<< merges a mapping, or a list of mappings")
	}
}

// keyToken returns the text of a key, or nil if the key is a list or a mapping.
func keyToken(key ast.MapKeyNode) *token.Token {
	if explicit, ok := key.(*ast.MappingKeyNode); ok {
		inner, ok := explicit.Value.(ast.MapKeyNode)
		if !ok {
			return nil
		}
		return keyToken(inner)
	}
	if _, ok := key.(ast.ScalarNode); !ok {
		return nil
	}
	return key.GetToken()
}

// tokenOf returns the token with which a node begins.
func tokenOf(node ast.Node) *token.Token {
	if m, ok := node.(ast.MapNode); ok {
		if it := m.MapRange(); it.Next() {
			return it.Key().GetToken()
		}
	}
	return node.GetToken()
}
