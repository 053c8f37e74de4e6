package script

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A SourceMap knows from which file and line each part of a bundle comes.
type SourceMap struct {
	place    *regexp.Regexp // a place in the bundle, as an error names it
	sources  []string
	segments []segment // in the order of the bundle
}

// A segment says where the code comes from that begins at a line and a column. All count from 0.
type segment struct {
	line, column                     int32
	source, sourceLine, sourceColumn int32 // source is below 0 for code that the bundler has made
}

const inlineMap = "\n//# sourceMappingURL=data:application/json;base64,"

// ReadSourceMap returns the map at the end of a script that errors call file. It returns nil if
// there is none or it is broken, since the lines of the bundle are still true.
func ReadSourceMap(file string, text []byte) *SourceMap {
	at := bytes.LastIndex(text, []byte(inlineMap))
	if at < 0 {
		return nil
	}
	var written struct {
		Sources  []string
		Mappings string
	}
	plain, err := base64.StdEncoding.AppendDecode(nil, text[at+len(inlineMap):])
	if err != nil || json.Unmarshal(plain, &written) != nil {
		return nil
	}
	place, err := regexp.Compile(regexp.QuoteMeta(file) + `:(\d{1,9}):(\d{1,9})`)
	if err != nil {
		return nil
	}
	return &SourceMap{place, written.Sources, segmentsOf(written.Mappings)}
}

// segmentsOf decodes mappings, whose numbers are differences from the segment before (ECMA-426).
func segmentsOf(mappings string) (all []segment) {
	var s segment
	for line := range strings.SplitSeq(mappings, ";") {
		for digits := range strings.SplitSeq(line, ",") {
			steps, n := numbersOf(digits)
			s = segment{s.line, s.column + steps[0], s.source + steps[1], s.sourceLine + steps[2], s.sourceColumn + steps[3]}
			if n == 1 {
				all = append(all, segment{line: s.line, column: s.column, source: -1})
			} else if n > 1 {
				all = append(all, s)
			}
		}
		s.line, s.column = s.line+1, 0
	}
	return all
}

// numbersOf decodes the first numbers of a segment. A digit has five bits, the lowest first,
// and a sixth if another digit follows. The lowest bit of a number is its sign.
func numbersOf(digits string) (numbers [4]int32, n int) {
	const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
	var value, shift int32
	for i := 0; i < len(digits) && n < len(numbers); i++ {
		digit := int32(strings.IndexByte(alphabet, digits[i]))
		value, shift = value|digit&31<<shift, min(shift+5, 32)
		if digit&32 == 0 {
			numbers[n] = value >> 1 * (1 - value&1*2)
			n, value, shift = n+1, 0, 0
		}
	}
	return numbers, n
}

// Translate replaces the places of the bundle in a message by those of its sources. m may be nil.
func (m *SourceMap) Translate(message string) string {
	if m == nil {
		return message
	}
	return m.place.ReplaceAllStringFunc(message, func(place string) string {
		numbers := m.place.FindStringSubmatch(place)
		line, _ := strconv.Atoi(numbers[1]) // the pattern admits only numbers
		column, _ := strconv.Atoi(numbers[2])
		i, exact := slices.BinarySearchFunc(m.segments, 0, func(s segment, _ int) int {
			return cmp.Or(cmp.Compare(int(s.line), line-1), cmp.Compare(int(s.column), column-1))
		})
		isOnLine := func(i int) bool { return i >= 0 && i < len(m.segments) && int(m.segments[i].line) == line-1 }
		if !exact && isOnLine(i-1) { // otherwise the place is in the indentation, as the engine reports that of a short function
			i--
		}
		if !isOnLine(i) || uint(m.segments[i].source) >= uint(len(m.sources)) {
			return place
		}
		s := m.segments[i]
		return fmt.Sprintf("%.200s:%d:%d", m.sources[s.source], s.sourceLine+1, s.sourceColumn+1)
	})
}
