package strictyaml

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// JSON returns the document as JSON. It returns an error if that would have
// more than most bytes, because a few aliases can stand for very many. A scalar
// without quotes becomes a number or a boolean if JSON would write it with the
// same characters. Otherwise it becomes the text that was typed.
func (d *Document) JSON(most int) ([]byte, error) {
	if d.root == nil {
		return []byte("null"), nil
	}
	w := &jsonWriter{d: d, most: most, out: make([]byte, 0, min(len(d.text)+len(d.text)/4, most))}
	if d.root.leastBytes(most) > most || !w.write(d.root) {
		return nil, fmt.Errorf("with its aliases expanded, the document has more than %d bytes", most)
	}
	return w.out, nil
}

// leastBytes returns how many bytes n needs in JSON at least, or most+1 if that
// is more than most. It looks at each node only once, no matter how many
// aliases refer to it. So a document that is too large is recognised before any
// of it is written.
func (n *node) leastBytes(most int) int {
	if n.least > 0 {
		return n.least
	}
	sum := max(len(n.text), 1)
	for i, item := range n.items {
		if item.startsAt(i) {
			sum = min(sum+1+item.leastBytes(most), most+1)
		}
	}
	for _, p := range n.pairs {
		sum = min(sum+len(p.key)+4+p.value.leastBytes(most), most+1)
	}
	n.least = sum
	return sum
}

// startsAt reports whether n is an item of its own at this index of a list, or
// stands there for the first item of a piece.
func (n *node) startsAt(index int) bool { return n.kind != kindPiece || n.piece.first == index }

type jsonWriter struct {
	d    *Document
	out  []byte
	most int
}

// write appends a value. It returns false if there is no more room.
func (w *jsonWriter) write(n *node) bool {
	switch n.kind {
	case kindMap:
		w.out = append(w.out, '{')
		for i, p := range n.pairs {
			if i > 0 {
				w.out = append(w.out, ',')
			}
			w.text(p.key)
			w.out = append(w.out, ':')
			if !w.write(p.value) {
				return false
			}
		}
		w.out = append(w.out, '}')
	case kindList:
		w.out = append(w.out, '[')
		if !w.items(n.items) {
			return false
		}
		w.out = append(w.out, ']')
	case kindPiece:
		if n.piece.json == nil {
			return w.items(w.d.itemsOf(n.piece))
		}
		w.out = append(w.out, n.piece.json...)
	case kindNull:
		w.out = append(w.out, "null"...)
	case kindBool, kindNumber:
		if json.Valid([]byte(n.text)) {
			w.out = append(w.out, n.text...)
			break
		}
		w.text(n.text)
	default:
		w.text(n.text)
	}
	return len(w.out) <= w.most
}

// items appends the items of a list, with commas between them.
func (w *jsonWriter) items(items []*node) bool {
	for i, item := range items {
		if !item.startsAt(i) {
			continue
		}
		if i > 0 {
			w.out = append(w.out, ',')
		}
		if !w.write(item) {
			return false
		}
	}
	return true
}

func (w *jsonWriter) text(s string) {
	value, _ := json.Marshal(s) // a string always marshals
	w.out = append(w.out, value...)
}

// Locate adds a place to an error that begins with the path of a value, as in
// "services[3].port: …". If there is no such value, the place is that of the
// innermost value around it. Other errors are returned as they are.
func (d *Document) Locate(err error) error {
	path, rest, ok := strings.Cut(err.Error(), ": ")
	if !ok || d.root == nil || strings.ContainsAny(path, " \"") {
		return err
	}
	n, where := d.root, d.root.position
	for _, step := range steps(path) {
		next, at := d.part(n, step)
		if next == nil {
			break
		}
		n, where = next, at
	}
	located := d.errorIn(where, errors.New(rest))
	located.Path = path
	return located
}

// steps splits a path into its steps.
func steps(path string) []step {
	var list []step
	for part := range strings.SplitSeq(path, ".") {
		key, items, _ := strings.Cut(part, "[")
		if key != "" {
			list = append(list, step{key: key})
		}
		for item := range strings.SplitSeq(items, "[") {
			if i, err := strconv.Atoi(strings.TrimSuffix(item, "]")); err == nil {
				list = append(list, step{item: i})
			}
		}
	}
	return list
}

// part returns a part of n, and the place where it begins. It returns nil if
// there is no such part.
func (d *Document) part(n *node, s step) (*node, position) {
	if s.key == "" {
		if s.item < 0 || s.item >= len(n.items) {
			return nil, position{}
		}
		item := n.items[s.item]
		if item.kind == kindPiece {
			return d.part(&node{items: d.itemsOf(item.piece)}, step{item: s.item - item.piece.first})
		}
		return item, item.position
	}
	for _, p := range n.pairs {
		if p.key == s.key {
			return p.value, p.position
		}
	}
	return nil, position{}
}
