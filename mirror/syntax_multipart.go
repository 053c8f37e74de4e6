package mirror

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"regexp"
	"strings"
)

// mostOfPart bounds the memory for the head of a part, and for the beginning of a field.
const mostOfPart = 1 << 20

// HasParts reports whether a Content-Type is that of a multipart body whose fields may change.
func HasParts(contentType string) bool {
	mediaType, parameters, _ := mime.ParseMediaType(contentType) // after an error, it has no parameters
	isSealed := mediaType == "multipart/signed" || mediaType == "multipart/encrypted"
	return strings.HasPrefix(mediaType, "multipart/") && !isSealed && parameters["boundary"] != ""
}

// A partsRestorer restores the links in the fields of a multipart body. The parser only tells it where the parts are,
// and it passes on the client's own bytes. So all else stays as it was, and the origin judges a body that is malformed.
type partsRestorer struct {
	links   *JSONLinks
	write   Write
	changed *bool // it is set once the bytes differ from the client's

	source    *recorder
	parser    *multipart.Reader // nil: the last piece has begun
	delimiter []byte
	isRelated bool // all parts but the first are attachments (RFC 2387)
	parts     int
	piece     io.Reader // the present part, with what precedes it
	long      *replacer // of the last field that was too long for the memory; nil: none was
}

// newPartsReplacer returns a replacer that only packs, and knows whether a field has changed.
func (j *JSONLinks) newPartsReplacer(body io.Reader, packed bool, w Write) *replacer {
	r := newReplacer(body, packed, 0, func(_ []byte, _, end int) (int, int, string) { return end, 0, "" })
	r.from = j.newPartsRestorer(r.from, w, &r.changed)
	r.unfinished = func(text []byte, _ int) int { return len(text) }
	return r
}

func (j *JSONLinks) newPartsRestorer(body io.Reader, w Write, changed *bool) *partsRestorer {
	mediaType, parameters, _ := mime.ParseMediaType(w.ContentType) // see HasParts
	source := &recorder{from: bufio.NewReaderSize(body, replacerPiece)}
	return &partsRestorer{
		links: j, write: w, changed: changed,
		source:    source,
		parser:    multipart.NewReader(source, parameters["boundary"]),
		delimiter: []byte("--" + parameters["boundary"]),
		isRelated: mediaType == "multipart/related",
		piece:     strings.NewReader(""),
	}
}

func (p *partsRestorer) Read(to []byte) (int, error) {
	for {
		n, err := p.piece.Read(to)
		if p.long != nil && p.long.changed {
			*p.changed = true
		}
		switch {
		case err != io.EOF || p.parser == nil:
			return n, err
		case n > 0:
			return n, nil
		}
		p.piece = p.nextPiece()
	}
}

// nextPiece returns the next part or, if there is none, the rest of the body.
func (p *partsRestorer) nextPiece() io.Reader {
	part, err := p.parser.NextRawPart()
	length := headLength(p.source.unsent.Bytes(), p.delimiter)
	if err != nil || length < 0 {
		p.parser = nil
		return p.source.rest()
	}
	p.parts++
	head := bytes.Clone(p.source.unsent.Next(length))
	content := recordedPart{part, p.source}
	if p.isFile(part) {
		return io.MultiReader(bytes.NewReader(head), content)
	}
	return p.restoreField(head, part.Header.Get("Content-Type"), content)
}

var endOfHead = regexp.MustCompile(`\n\r?\n`)

// headLength returns where the content of the first part in a text begins, or -1.
func headLength(text, delimiter []byte) int {
	_, head, _ := bytes.Cut(text, delimiter)
	end := endOfHead.FindIndex(head)
	if end == nil {
		return -1
	}
	return len(text) - len(head) + end[1]
}

// disposesFile matches the Content-Disposition of a file, also where package mime would refuse its name.
var disposesFile = regexp.MustCompile(`(?i)^attachment|;\s*filename[\s*=]`)

// isFile reports whether a part must keep its bytes.
func (p *partsRestorer) isFile(part *multipart.Part) bool {
	for name := range part.Header {
		if FixesBytes(name) {
			return true
		}
	}
	return p.isRelated && p.parts > 1 || disposesFile.MatchString(part.Header.Get("Content-Disposition"))
}

var lengthOfPart = regexp.MustCompile(`(?im)^content-length:.*\n`)

// restoreField returns a part that is no file. Its head may have its length, which some parsers go by.
func (p *partsRestorer) restoreField(head []byte, contentType string, content io.Reader) io.Reader {
	start, _ := io.ReadAll(io.LimitReader(content, mostOfPart)) // a recordedPart has no errors
	whole := io.MultiReader(bytes.NewReader(start), content)
	w := p.write
	w.Syntax = syntaxOfField(contentType, start)
	isLong := len(start) == mostOfPart
	switch {
	case w.Syntax == SyntaxNone:
	case isLong:
		if lengthOfPart.Match(head) { // the new length is not known yet
			head = lengthOfPart.ReplaceAll(head, nil)
			*p.changed = true
		}
		p.long = p.links.restorer(whole, false, w)
		whole = p.long
	default:
		if needed, _ := p.links.NeedsRestoring(bytes.NewReader(start), w); needed { // memory does not fail
			restored, _ := io.ReadAll(p.links.Restore(bytes.NewReader(start), false, w))
			head = lengthOfPart.ReplaceAll(head, fmt.Appendf(nil, "Content-Length: %d\r\n", len(restored)))
			whole = bytes.NewReader(restored)
			*p.changed = true
		}
	}
	return io.MultiReader(bytes.NewReader(head), whole)
}

// isOneURL matches a field that is a URL. See also [longestTool].
var isOneURL = regexp.MustCompile(`(?i)^([a-z]+\+)?https?://\S*$`)

// syntaxOfField returns the syntax of a part that is no file, and begins with start.
func syntaxOfField(contentType string, start []byte) Syntax {
	mediaType, _, _ := mime.ParseMediaType(contentType) // a field needs no type
	switch {
	case !mayHaveURL(start) && len(start) < mostOfPart:
		return SyntaxNone
	case strings.HasSuffix(mediaType, "json"):
		return SyntaxJSON
	case IsXML(mediaType):
		return SyntaxXML
	case mediaType == "text/uri-list":
		return SyntaxText
	case mediaType == "application/x-www-form-urlencoded":
		return SniffSyntax(bytes.NewReader(start), true)
	case mediaType != "" && mediaType != "text/plain":
		return SyntaxNone
	case isOneURL.Match(start):
		return SyntaxText
	}
	return SniffSyntax(bytes.NewReader(start), false)
}

// A recorder keeps what a parser has read of a body, until that is passed on.
type recorder struct {
	from   io.Reader
	unsent bytes.Buffer
}

var errLongHead = errors.New("the head of a part is too long")

func (r *recorder) Read(to []byte) (int, error) {
	if r.unsent.Len() > mostOfPart {
		return 0, errLongHead
	}
	n, err := r.from.Read(to)
	r.unsent.Write(to[:n])
	return n, err
}

// rest returns all that has not been passed on. The body repeats its end or its error.
func (r *recorder) rest() io.Reader { return io.MultiReader(&r.unsent, r.from) }

// A recordedPart takes as many bytes from a recorder as the parser finds in a part. It ends at any
// error, which the parser meets again when it looks for the next part.
type recordedPart struct {
	part   *multipart.Part
	source *recorder
}

func (p recordedPart) Read(to []byte) (int, error) {
	n, err := p.part.Read(to)
	copy(to, p.source.unsent.Next(n))
	if err != nil {
		return n, io.EOF
	}
	return n, nil
}
