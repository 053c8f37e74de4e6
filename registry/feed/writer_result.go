package feed

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/jsonfields"
)

// A Result is what is published of a message that has been applied: the message
// itself, with another word for its action.
type Result struct {
	Of           *Message
	Key, Value   []byte
	Header, Word string // the header that gets the word; "": all headers stay
}

// SkippedResults is the error of a publisher that has published all results except some
// that the topic will never take. The feed reports them, and goes on.
type SkippedResults struct {
	Count int
	First *Message
	Err   error // why the result of First was refused
}

func (e *SkippedResults) Error() string {
	return fmt.Sprintf("partition %d, offset %d: it is written, but has no result: %v", e.First.Partition, e.First.Offset, e.Err)
}

func (w *Writer) resultOf(msg *Message, write Write) Result {
	r := Result{Of: msg, Key: msg.Key, Value: msg.Value}
	// The key chooses the partition, and only a partition keeps the order of results.
	if !slices.ContainsFunc(w.mapper.keys, func(p place) bool { return p.part == "key" }) || msg.Key == nil {
		key, _ := registry.KeyOfName(write.Name)
		r.Key = []byte(key)
	}
	word := w.writing.Results.Change
	if write.Delete {
		word = w.writing.Results.Delete
	}
	switch p := w.mapper.action; {
	case word == "" || p == nil:
	case p.part == "header":
		r.Header, r.Word = p.header, word
	case msg.bodyJSON.of(msg.Value) != nil:
		body := msg.bodyJSON.of(msg.Value)
		r.Value = slices.Concat(msg.Value[:len(msg.Value)-len(body)], withWord(body, p.in, word))
	}
	return r
}

// withWord returns valid JSON with a word at a pointer. The word becomes a string,
// unless it is JSON itself and replaces something else than a string.
func withWord(value []byte, at jsonfields.Pointer, word string) []byte {
	kind := jsonfields.KindOf(value)
	switch {
	case len(at) == 0 && kind != '"' && json.Valid([]byte(word)):
		return []byte(word)
	case len(at) == 0:
		return quoted(word)
	case kind == '"' && json.Valid([]byte(textOf(value))):
		return quoted(string(withWord([]byte(textOf(value)), at, word)))
	case kind != '{' && kind != '[':
		return value
	}
	out, i := []byte{kind}, 0
	_ = jsonfields.Each(value, func(key string, member json.RawMessage) error { // valid JSON has no error
		if i > 0 {
			out = append(out, ',')
		}
		if kind == '{' {
			out = append(append(out, quoted(key)...), ':')
		} else {
			key = strconv.Itoa(i)
		}
		if i++; key == at[0] {
			member = withWord(member, at[1:], word)
		}
		out = append(out, member...)
		return nil
	})
	if kind == '{' {
		return append(out, '}')
	}
	return append(out, ']')
}

func quoted(text string) []byte {
	out, _ := json.Marshal(text) // every string can be encoded
	return out
}
