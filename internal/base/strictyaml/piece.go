package strictyaml

import (
	"maps"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
)

// The library's tokens and tree take seventy times the memory of their text. So
// long lists are cut into pieces, which the library parses one at a time. It
// also parses the outline: the text with a placeholder in place of each piece.
// Pieces are cut by indentation alone, which is only a guess. If the library
// does not confirm it, the text is parsed whole.

// pieceBytes is the least size of a piece.
const pieceBytes = 16 << 10

// placeholder is the text of an item that stands for others.
const placeholder = "piece"

// A piece is a run of items of a list with dashes. Another item follows it.
type piece struct {
	from, to    int // its bytes in the text
	line, lines int // its first line, and how many it has
	indent      int // of its dashes

	first    int               // the index of its first item in the list
	borrowed map[string]anchor // the anchors above it to which it refers
	json     []byte            // its items with commas between them; nil: there was no room
}

// findPieces returns the pieces of the outermost lists. Each has at least size
// bytes.
func findPieces(text string, size int) (pieces []*piece) {
	run := piece{indent: -1}
	at, number := 0, 0
	for line := range strings.Lines(text) {
		number++
		rest := strings.TrimLeft(line, " ")
		here := piece{from: at, line: number, indent: len(line) - len(rest)}
		at += len(line)
		switch word := strings.TrimLeft(rest, " \t\n"); {
		case word == "" || word[0] == '#', run.indent >= 0 && here.indent > run.indent:
		case !strings.HasPrefix(rest, "- ") && rest != "-\n":
			run.indent = -1
		case here.indent != run.indent:
			run = here
		case here.from-run.from >= size:
			pieces = append(pieces, &piece{from: run.from, to: here.from, line: run.line, lines: number - run.line, indent: run.indent})
			run = here
		}
	}
	return pieces
}

// standIn returns a line with the placeholder as an item of the piece's list.
func (p *piece) standIn() string { return strings.Repeat(" ", p.indent) + "- " + placeholder + "\n" }

// isStandIn reports whether an item is the placeholder in the given line.
func isStandIn(item ast.Node, line int) bool {
	s, ok := item.(*ast.StringNode)
	return ok && s.Value == placeholder && positionOf(s.Token).line == line
}

// parseOutline parses the text without the pieces. All places are those of the
// whole text.
func (d *Document) parseOutline(pieces []*piece) (*ast.File, *Error) {
	var outline strings.Builder
	at := 0
	for _, p := range pieces {
		outline.WriteString(d.text[at:p.from])
		outline.WriteString(p.standIn())
		at = p.to
	}
	outline.WriteString(d.text[at:])
	missing := 0 // lines of the pieces that were passed
	return d.parseText(outline.String(), func(line int) int {
		for ; len(pieces) > 0 && line+missing > pieces[0].line; pieces = pieces[1:] {
			missing += pieces[0].lines - 1
		}
		return line + missing
	})
}

// parsePiece returns the items of a piece, or nil if it is no run of whole
// items. It is parsed between two placeholders, as it stands between other
// items, and these show that it leaves no quote or bracket open.
func (d *Document) parsePiece(p *piece) []ast.Node {
	file, err := d.parseText(p.standIn()+d.text[p.from:p.to]+p.standIn(), func(line int) int { return line + p.line - 2 })
	if err != nil || len(file.Docs) != 1 {
		return nil
	}
	list, ok := file.Docs[0].Body.(*ast.SequenceNode)
	if !ok || len(list.Values) < 3 || !isStandIn(list.Values[0], p.line-1) || !isStandIn(list.Values[len(list.Values)-1], p.line+p.lines) {
		return nil
	}
	return list.Values[1 : len(list.Values)-1]
}

// moveTokens gives the tokens other lines. It calls lineOf in their order.
func moveTokens(tokens token.Tokens, lineOf func(int) int) {
	for _, t := range tokens {
		at := *t.Position
		at.Line = lineOf(at.Line)
		t.Position = &at
	}
}

// readInPieces reads the text, and returns either its mistakes or the syntax
// error that makes it unreadable. If the pieces do not fit, the text must be
// read whole.
func (d *Document) readInPieces(pieces []*piece) (mistakes []error, wrong *Error, fits bool) {
	sound := 0 // how many pieces are known to be runs of whole items
	if file, wrong := d.parseOutline(pieces); wrong == nil {
		b := d.newBuilder(pieces)
		d.root = b.document(file.Docs)
		if !b.unfit && len(b.pieces) == 0 {
			return b.errs, nil, true
		}
		sound = len(pieces) - len(b.pieces)
	}
	return nil, d.firstSyntaxError(pieces, sound), false
}

// firstSyntaxError looks for the reason why the outline or a piece cannot be
// parsed, so that a typing mistake costs no more than a sound text. It puts the
// first unsound piece back into the outline, with the next one, where an open
// quote may end. It returns nil if that leaves a doubt.
func (d *Document) firstSyntaxError(pieces []*piece, sound int) *Error {
	for sound < len(pieces) && d.parsePiece(pieces[sound]) != nil {
		sound++
	}
	later := pieces[min(sound+2, len(pieces)):]
	_, wrong := d.parseOutline(slices.Concat(pieces[:sound], later))
	if wrong == nil || len(later) > 0 && wrong.Line >= later[0].line {
		return nil
	}
	return wrong
}

// skipPieces passes the pieces from a line on, which belong to documents that
// are not read.
func (b *builder) skipPieces(line int) {
	if len(b.pieces) > 0 && b.pieces[0].line < line {
		b.unfit = true
	}
	for !b.unfit && len(b.pieces) > 0 {
		if b.unfit = b.d.parsePiece(b.pieces[0]) == nil; !b.unfit {
			b.pieces = b.pieces[1:]
		}
	}
}

// piece appends the items of the next piece to a list, and returns how many it
// has. It keeps only their JSON and their anchors. In the list, the same node
// stands for each of them.
func (b *builder) piece(list *node, index int) int {
	p := b.pieces[0]
	items := b.d.parsePiece(p)
	if items == nil {
		b.unfit = true
		return 0
	}
	b.pieces, b.within = b.pieces[1:], p
	p.first, p.borrowed = len(list.items), map[string]anchor{}
	values := b.list(items, index)
	b.within = nil
	n := &node{kind: kindPiece, piece: p, least: max(values.leastBytes(b.d.most)-2, 1)}
	if w := (jsonWriter{d: b.d, most: b.room}); n.least <= b.room && w.items(values.items) {
		p.json = slices.Clone(w.out)
		b.room -= len(p.json)
	} else {
		b.room = 0
	}
	for range values.items {
		list.items = append(list.items, n)
	}
	return len(items)
}

// itemsOf reads the items of a piece again. It remembers the last piece, because
// mistakes are located in the order of the text.
func (d *Document) itemsOf(p *piece) []*node {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.last != p {
		b := d.newBuilder(nil)
		maps.Copy(b.anchors, p.borrowed)
		d.last, d.lastItems = p, b.list(d.parsePiece(p), 0).items
	}
	return d.lastItems
}
