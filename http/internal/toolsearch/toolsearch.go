// Package toolsearch finds the tools of MCP servers and the skills of agents.
//
// An [Index] finds the tools of one server that contain all words of a search. A
// [Corpus] ranks the tools or skills of all servers or agents for a sentence.
//
// # Ranking
//
// An entry whose name is the query comes first. Next comes one whose name differs only
// in case, or whose title is the query. Any other score is a weighted sum of BM25 over
// four fields, with the weights of rank.go:
//
//	field        of a tool                                 of a skill
//	name         name and title                            id and name
//	description  description                               description and tags
//	owner        the server's name, title, and             the agent's name and
//	             description or instructions               description
//	details      names, descriptions and enum values       examples
//	             of parameters
//
// Equal scores are in the order of the servers' names, so nodes with the same records
// answer alike.
//
// English words are reduced by the Snowball stemmer. Stop words count only in names. In
// names, words with the same first four letters match at a lower weight. Scripts without
// spaces match by pairs of characters, and at a lower weight by single characters.
package toolsearch

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// An Index has the tools of one MCP server, in the forms for searching and for
// answers. It never changes.
type Index struct {
	Server  []byte   // the fields of the server as JSON, each after a comma
	Private bool     // the server does not let its tools be shared
	Tools   [][]byte // each tool as JSON

	search string  // the text of all tools in lower case
	grams  gramSet // of search
	ends   []int   // where the text of each tool ends
}

// mostDescription is how many bytes of a tool's description are searched and
// answered. So the texts take little memory beside their documents.
const mostDescription = 1 << 10

// NewIndex reads the document of a record of kind tools. A document that is not
// understood has no tools.
func NewIndex(document []byte) *Index {
	var d struct {
		Server struct {
			Title, Version, Transport string
			Private                   bool
		}
		Tools []json.RawMessage
	}
	t := &Index{}
	if err := json.Unmarshal(document, &d); err != nil {
		return t
	}
	t.Private = d.Server.Private
	t.Server = AppendField(t.Server, "title", d.Server.Title)
	t.Server = AppendField(t.Server, "version", d.Server.Version)
	t.Server = AppendField(t.Server, "transport", d.Server.Transport)
	var search strings.Builder
	for _, raw := range d.Tools {
		var tool struct{ Name, Title, Description string }
		if json.Unmarshal(raw, &tool) != nil && tool.Name == "" {
			continue
		}
		description := cut(tool.Description, mostDescription)
		row := registry.AppendString([]byte(`{"name":`), tool.Name)
		row = AppendField(row, "title", tool.Title)
		row = AppendField(row, "description", description)
		t.Tools = append(t.Tools, append(row, '}'))
		search.WriteString(strings.ToLower(tool.Name + "\n" + tool.Title + "\n" + description + "\n"))
		t.ends = append(t.ends, search.Len())
	}
	t.search = search.String()
	t.grams = gramsOf(t.search)
	return t
}

// AppendField appends a field of an object after others, unless it is empty.
func AppendField(dst []byte, key, value string) []byte {
	if value == "" {
		return dst
	}
	dst = append(append(append(dst, `,"`...), key...), `":`...)
	return registry.AppendString(dst, value)
}

// A gramSet says which sequences of three bytes a text may have. Most servers
// have no tool that a search wants, and with it, their texts need not be read.
type gramSet []uint64

// mostGramWords bounds a gramSet to 8 KiB. In a longer text, it finds less.
const mostGramWords = 1 << 10

func gramsOf(text string) gramSet {
	words := 1
	for words*16 < len(text) && words < mostGramWords {
		words *= 2
	}
	g := make(gramSet, words)
	for i := range len(text) - 2 {
		h := gram(text[i:])
		g[h/64%uint32(words)] |= 1 << (h % 64)
	}
	return g
}

// gram returns a hash of the first three bytes.
func gram(text string) uint32 {
	return (uint32(text[0]) | uint32(text[1])<<8 | uint32(text[2])<<16) * 0x9e3779b1 >> 8
}

// may reports whether the text may contain the word.
func (g gramSet) may(word string) bool {
	for i := range len(word) - 2 {
		if h := gram(word[i:]); g[h/64%uint32(len(g))]&(1<<(h%64)) == 0 {
			return false
		}
	}
	return true
}

// Words returns the words of a search as Find needs them: in lower case, and the
// long ones first, because they are rare. It leaves out repetitions, with which a
// client could make Find read each tool thousands of times.
func Words(text string) []string {
	var words []string
	seen := map[string]bool{}
	for word := range strings.FieldsSeq(strings.ToLower(text)) {
		if !seen[word] {
			seen[word] = true
			words = append(words, word)
		}
	}
	slices.SortStableFunc(words, func(a, b string) int { return len(b) - len(a) })
	return words
}

// Glob returns a client's pattern of names with each run of stars as one star.
// Matching a name then takes a time that depends only on the name, however long
// the pattern is.
func Glob(pattern string) string {
	return string(slices.CompactFunc([]byte(pattern), func(a, b byte) bool { return a == '*' && b == '*' }))
}

// Find appends the positions in Tools of the tools that have all words, which come
// from [Words]. Without words, it finds all tools.
func (t *Index) Find(dst []int, words []string) []int {
	for _, word := range words {
		if !t.grams.may(word) {
			return dst
		}
	}
	if len(words) == 0 {
		for i := range t.Tools {
			dst = append(dst, i)
		}
		return dst
	}
	for i, begin := 0, 0; ; i++ {
		at := strings.Index(t.search[begin:], words[0])
		if at < 0 {
			return dst
		}
		for t.ends[i] <= begin+at {
			i++
		}
		if t.has(i, words[1:]) {
			dst = append(dst, i)
		}
		begin = t.ends[i]
	}
}

func (t *Index) has(i int, words []string) bool {
	begin := 0
	if i > 0 {
		begin = t.ends[i-1]
	}
	for _, word := range words {
		if !strings.Contains(t.search[begin:t.ends[i]], word) {
			return false
		}
	}
	return true
}
