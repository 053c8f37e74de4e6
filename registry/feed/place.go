package feed

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/edgecache/edgecache/registry/jsonfields"
)

// A place says where a message has something. Its text is one of
//
//	key             the message's own key
//	key/id          a JSON pointer into the key
//	header/NAME     a header
//	body            the whole body
//	/after/id       a JSON pointer into the body
//	/data/*/id      the same for each element of a list
//
// A pointer goes on into a text that is JSON itself, as Debezium writes the documents
// of MongoDB.
type place struct {
	part   string // key, header or body
	header string
	in     jsonfields.Pointer // of key and body; empty: the whole part
}

func parsePlace(text string) (place, error) {
	part, rest, deep := strings.Cut(text, "/")
	switch {
	case text == "":
	case part == "header" && rest != "":
		return place{part: part, header: rest}, nil
	case part == "key" || part == "body" || part == "":
		p := place{part: part}
		if part == "" {
			p.part = "body"
		}
		if !deep {
			return p, nil
		}
		var err error
		p.in, err = jsonfields.ParsePointer("/" + rest)
		return p, err
	}
	return place{}, fmt.Errorf("%q: key, key/…, header/NAME, body, or a JSON pointer into the body such as /after/id expected", text)
}

func (p place) String() string {
	if p.part == "header" {
		return "header " + p.header
	}
	if p.part == "body" && len(p.in) > 0 {
		return p.in.String()
	}
	return p.part + p.in.String()
}

var errNotThere = errors.New("there is nothing")

// partOf returns the part of a message in which the place lies.
func (p place) partOf(m *Message) (part []byte, doc *document, err error) {
	part, doc = m.Value, &m.bodyJSON
	switch p.part {
	case "key":
		part, doc = m.Key, &m.keyJSON
	case "header":
		part, doc = nil, &document{read: true}
		if m.Header != nil {
			part = []byte(m.Header(p.header))
		}
	}
	switch {
	case len(part) == 0:
		err = fmt.Errorf("%s: %w", p, errNotThere)
	case len(p.in) > 0 && doc.of(part) == nil:
		err = fmt.Errorf("%s: the %s is not JSON", p, p.part)
	}
	return part, doc, err
}

// bytes returns what a message has at the place, as it is written.
func (p place) bytes(m *Message) ([]byte, error) {
	part, doc, err := p.partOf(m)
	if err != nil || len(p.in) == 0 {
		return part, err
	}
	found := doc.of(part)
	for i := range p.in {
		if found = step(found, p.in[i:i+1]); found == nil {
			return nil, fmt.Errorf("%s: %w", p, errNotThere)
		}
	}
	return found, nil
}

// text returns what a message has at the place, as a text.
func (p place) text(m *Message) (string, error) {
	found, err := p.bytes(m)
	if err != nil || p.part == "header" {
		return string(found), err
	}
	return textOf(found), nil
}

// each calls yield with each text that a message has at the place. A list stands for
// its elements. An error of yield ends the reading.
func (p place) each(m *Message, yield func(string) error) error {
	part, doc, err := p.partOf(m)
	switch {
	case err != nil:
		return err
	case doc.of(part) == nil:
		return yield(string(part))
	}
	if err = walk(doc.of(part), p.in, yield); errors.Is(err, errNotThere) {
		return fmt.Errorf("%s: %w", p, err)
	}
	return err
}

// walk calls yield with the texts at a pointer. It returns errNotThere if the pointer
// leads nowhere. An empty list has nothing to say, which is no error.
func walk(value []byte, in jsonfields.Pointer, yield func(string) error) error {
	// Whoever names a field of the first row means every row: the others would stay fresh.
	every := len(in) == 0 || in[0] == "*" || in[0] == "0" && len(in) > 1
	switch {
	case value == nil || string(value) == "null":
		return errNotThere
	case every && jsonfields.KindOf(value) == '[':
		return walkElements(value, in, yield)
	case len(in) == 0:
		return yield(textOf(value))
	}
	return walk(step(value, in[:1]), in[1:], yield)
}

func walkElements(list []byte, in jsonfields.Pointer, yield func(string) error) error {
	var elements, without int
	err := jsonfields.Each(list, func(_ string, element json.RawMessage) error {
		elements++
		if len(in) == 0 && jsonfields.KindOf(element) == '[' { // each level of lists would read all deeper ones again
			return yield(string(element))
		}
		err := walk(element, in[min(1, len(in)):], yield)
		if errors.Is(err, errNotThere) {
			without++
			return nil
		}
		return err
	})
	if err == nil && without > 0 && without == elements {
		return errNotThere
	}
	return err
}

// step returns the value at a pointer of one part, or nil.
func step(value []byte, to jsonfields.Pointer) []byte {
	if jsonfields.KindOf(value) == '"' {
		if value = []byte(textOf(value)); !json.Valid(value) {
			return nil
		}
	}
	found, err := to.Raw(value)
	if err != nil || string(found) == "null" {
		return nil
	}
	return found
}

// textOf returns the text of a JSON string, and any other value as it is written.
func textOf(value []byte) string {
	var text string
	if jsonfields.KindOf(value) == '"' && json.Unmarshal(value, &text) == nil {
		return text
	}
	return string(value)
}
