package mcp

import (
	"bytes"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

// A page is the body of a list while it is being written. Its zero value is
// ready to use.
type page struct {
	body  []byte
	count int
	lost  bool // an entry is missing, because it could not be had
}

// add appends a version of a record to the list, unless it cannot be had.
func (p *page) add(c face.Call, a *registry.Answer, version int) {
	document, _, err := c.Document(a.Record, version)
	if err != nil {
		p.lost = true
		return
	}
	if p.count == 0 {
		p.body = append(p.body, `{"servers":[`...)
	} else {
		p.body = append(p.body, ',')
	}
	p.count++
	if a.Stale {
		p.body = appendStale(p.body, document, a.Age)
	} else {
		p.body = appendFresh(p.body, document)
	}
}

// lacksMeta reports whether an entry is an object without _meta, as entries in files can
// be. VS Code fails on such an entry.
func lacksMeta(entry []byte) bool {
	entry = bytes.TrimSpace(entry)
	return bytes.HasPrefix(entry, []byte("{")) && bytes.HasSuffix(entry, []byte("}")) && metaOf(entry) < 0
}

// appendFresh appends an entry, with an empty _meta if it has none.
func appendFresh(dst, entry []byte) []byte {
	if !lacksMeta(entry) {
		return append(dst, entry...)
	}
	members := bytes.TrimRight(entry[:bytes.LastIndexByte(entry, '}')], " \t\r\n")
	if dst = append(dst, members...); members[len(members)-1] != '{' {
		dst = append(dst, ',')
	}
	return append(dst, `"_meta":{}}`...)
}

// finish returns the whole body. The last page has an empty cursor.
func (p *page) finish(cursor string) []byte {
	if p.count == 0 {
		p.body = append(p.body, `{"servers":[`...)
	}
	p.body = append(p.body, `],"metadata":{`...)
	if cursor != "" {
		p.body = append(append(append(p.body, `"nextCursor":"`...), cursor...), `",`...)
	}
	p.body = strconv.AppendInt(append(p.body, `"count":`...), int64(p.count), 10)
	return append(p.body, `}}`...)
}

// staleKey is the member of _meta that only stale entries have. Its value tells
// when the registry last confirmed the entry.
const staleKey = "io.github.edgecache/cache"

// appendStale appends an entry with a note that it is stale. All other bytes
// stay as they are.
func appendStale(dst, entry []byte, age time.Duration) []byte {
	at, opening, closing := metaOf(entry), "", ""
	if at < 0 {
		at, opening, closing = bytes.IndexByte(entry, '{')+1, `"_meta":{`, "}"
	}
	if at == 0 {
		return append(dst, entry...) // this is no object, so it has no place for a note
	}
	dst = append(append(dst, entry[:at]...), opening...)
	dst = append(dst, `"`+staleKey+`":{"stale":true,"confirmedAt":"`...)
	dst = time.Now().Add(-age).UTC().AppendFormat(dst, time.RFC3339)
	dst = append(append(dst, `"}`...), closing...)
	if rest := bytes.TrimLeft(entry[at:], " \t\r\n"); len(rest) > 0 && rest[0] != '}' {
		dst = append(dst, ',')
	}
	return append(dst, entry[at:]...)
}

// metaOf returns the position after the opening brace of an entry's _meta, or -1
// if it has none. The entry must be valid JSON.
func metaOf(entry []byte) int {
	depth := 0
	for i := 0; i < len(entry); i++ {
		switch entry[i] {
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		case '"':
			text := stringAt(entry[i:])
			i += len(text) - 1
			if depth != 1 || string(text) != `"_meta"` {
				continue
			}
			rest := bytes.TrimLeft(entry[i+1:], " \t\r\n")
			if rest, isName := bytes.CutPrefix(rest, []byte(":")); isName {
				if rest = bytes.TrimLeft(rest, " \t\r\n"); len(rest) > 0 && rest[0] == '{' {
					return len(entry) - len(rest) + 1
				}
			}
		}
	}
	return -1
}

// stringAt returns the JSON string with which text begins, with its quotes.
func stringAt(text []byte) []byte {
	for end := 1; ; end++ {
		next := bytes.IndexByte(text[end:], '"')
		if next < 0 {
			return text
		}
		end += next
		escapes := 0
		for text[end-1-escapes] == '\\' {
			escapes++
		}
		if escapes%2 == 0 {
			return text[:end+1]
		}
	}
}
