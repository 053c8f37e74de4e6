package strictyaml

import (
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

// A Document is a YAML text with a single document.
type Document struct {
	text string
	most int   // the limit of its size
	root *node // nil: the document is empty
	*memo
}

// A memo has what a document works out when it is needed. It stands apart so that
// [Document] stays comparable.
type memo struct {
	starts func() []int // the offset of each line

	mu        sync.Mutex // protects the fields below
	last      *piece     // the piece that was read again last
	lastItems []*node
}

func newDocument(text []byte, most int) *Document {
	d := &Document{text: string(text), most: most, memo: &memo{}}
	d.starts = sync.OnceValue(func() []int {
		starts := make([]int, 1, strings.Count(d.text, "\n")+2)
		for line := range strings.Lines(d.text) {
			starts = append(starts, starts[len(starts)-1]+len(line))
		}
		return starts
	})
	return d
}

// line returns a line without its end, or "" if there is no such line. Numbers
// begin at 1.
func (d *Document) line(number int) string {
	starts := d.starts()
	if number < 1 || number >= len(starts) {
		return ""
	}
	return strings.TrimSuffix(d.text[starts[number-1]:starts[number]], "\n")
}

// An Error is a mistake at a place in a text. If Line is 0, the place is not
// known.
type Error struct {
	Line, Column int
	Path         string // of the value, as in services[3].port; "": the whole document, or not known
	Err          error
	text         string // of the line
}

func (e *Error) Error() string {
	if e.Line == 0 {
		return e.Err.Error()
	}
	where := fmt.Sprintf("line %d, column %d: ", e.Line, e.Column)
	if e.Path != "" {
		where += e.Path + ": "
	}
	return fmt.Sprintf("%s%v\n%s", where, e.Err, pointAt([]rune(e.text), max(e.Column-1, 0), e.Line))
}

func (e *Error) Unwrap() error { return e.Err }

// maxDepth bounds how deep values may be nested, because the parser's effort
// grows with the square of the depth.
const maxDepth = 100

// Parse reads a text with a single document and at most most bytes. The error
// joins an [*Error] for each mistake. The document has everything that could be
// read in spite of them, and is nil if that is nothing.
//
// Memory grows with the size of the result, not with the parser's tree, if the
// bulk of the text is in lists with dashes.
func Parse(text []byte, most int) (*Document, error) { return parse(text, most, pieceBytes) }

// parse reads long lists in pieces of the given size, or the whole text at once
// if that is 0.
func parse(text []byte, most, size int) (d *Document, err error) {
	defer func() { // the parser may panic on what a user wrote
		if r := recover(); r != nil {
			d, err = nil, &Error{Err: fmt.Errorf("not readable as YAML: %v", r)}
		}
	}()
	if len(text) > most {
		return nil, &Error{Err: fmt.Errorf("%d bytes, at most %d expected", len(text), most)}
	}
	d = newDocument(textfile.LineFeeds(text), most)
	var pieces []*piece
	if size > 0 {
		pieces = findPieces(d.text, size)
	}
	if len(pieces) > 0 {
		if mistakes, wrong, fits := d.readInPieces(pieces); wrong != nil {
			return nil, wrong
		} else if fits {
			return d, errors.Join(mistakes...)
		}
	}
	file, wrong := d.parseText(d.text, nil)
	if wrong != nil {
		return nil, wrong
	}
	b := d.newBuilder(nil)
	d.root = b.document(file.Docs)
	return d, errors.Join(b.errs...)
}

// parseText has the library parse the text or a part of it. For a part, lineOf
// turns its line numbers into those of the whole.
func (d *Document) parseText(text string, lineOf func(int) int) (*ast.File, *Error) {
	tokens := lexer.Tokenize(text)
	if lineOf != nil {
		moveTokens(tokens, lineOf)
	}
	tokens = joinPlain(tokens)
	if deep := tooDeep(tokens); deep != nil {
		return nil, d.errorAt(deep, "nested more than %d deep", maxDepth)
	}
	if comment := commentInBrackets(tokens); comment != nil {
		return nil, d.errorIn(positionOf(comment), errComment)
	}
	file, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey())
	if e, ok := errors.AsType[yaml.Error](err); ok {
		return nil, d.syntaxError(positionOf(e.GetToken()), e.GetMessage())
	} else if err != nil {
		return nil, &Error{Err: err}
	}
	return file, nil
}

// Empty reports whether the document says nothing.
func (d *Document) Empty() bool { return d.root == nil || d.root.kind == kindNull }

func (d *Document) errorAt(t *token.Token, format string, args ...any) *Error {
	return d.errorIn(positionOf(t), fmt.Errorf(format, args...))
}

func (d *Document) errorIn(at position, err error) *Error {
	return &Error{Line: at.line, Column: at.column, Err: err, text: d.line(at.line)}
}

// tooDeep returns a token that is nested too deep in brackets, or that follows
// too many dashes in one line. It returns nil if there is none.
func tooDeep(tokens token.Tokens) *token.Token {
	depth, dashes, line := 0, 0, 0
	for _, t := range tokens {
		switch t.Type {
		case token.SequenceStartType, token.MappingStartType:
			depth++
		case token.SequenceEndType, token.MappingEndType:
			depth--
		case token.SequenceEntryType, token.MappingKeyType:
			if t.Position.Line != line {
				dashes, line = 0, t.Position.Line
			}
			dashes++
		}
		if depth > maxDepth || dashes > maxDepth {
			return t
		}
	}
	return nil
}
