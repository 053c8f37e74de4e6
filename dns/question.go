package dns

import "encoding/binary"

// Types of records, and classes.
const (
	typeA     = 1
	typeNS    = 2
	typeCNAME = 5
	typeSOA   = 6
	typeTXT   = 16
	typeAAAA  = 28
	typeSRV   = 33
	typeOPT   = 41
	typeANY   = 255

	classINET = 1
	classANY  = 255
)

// Codes of answers.
const (
	codeOK       = 0
	codeFormat   = 1 // the query cannot be read
	codeFailure  = 2
	codeNoName   = 3
	codeNotDone  = 4 // this kind of query is not served
	codeRefused  = 5
	codeVersion  = 16 // of EDNS
	codeNoAnswer = -1 // there must be no answer at all
)

const (
	headerLength = 12
	plainSize    = 512   // of an answer over UDP without EDNS
	mostSize     = 1232  // of one with EDNS, so that no network has to divide it
	nearSize     = 65507 // of one that crosses no network, which is all that UDP can carry
	longestName  = 255
	longestLabel = 63
	mostRecords  = 16 // after the question
)

// A question is what a query asks for.
type question struct {
	end     int    // of the question in the query
	kind    uint16 // the type of records that are asked for
	class   uint16
	edns    bool
	secure  bool                   // the bit DNSSEC OK, which a reply must repeat
	options []byte                 // of EDNS; a part of the query
	signed  bool                   // the query has other records than that for EDNS, such as a signature
	size    int                    // the most bytes that the client takes over UDP
	text    []byte                 // the name in lower case, without a dot at the end
	strange bool                   // a label has a character that no name of ours has
	starts  [longestName / 2]uint8 // where in text each label begins
	labels  int
}

// parse reads a query. The code is not codeOK if that is the whole answer.
func (q *question) parse(query []byte) (code int) {
	q.text, q.labels, q.end, q.strange, q.edns, q.secure, q.size = q.text[:0], 0, 0, false, false, false, plainSize
	q.options, q.signed = nil, false
	if len(query) < headerLength || query[2]&0x80 != 0 { // an answer must never get one, or two servers could go on for ever
		return codeNoAnswer
	}
	if query[2]&0x78 != 0 {
		return codeNotDone
	}
	if binary.BigEndian.Uint16(query[4:]) != 1 {
		return codeFormat
	}
	at, ok := q.name(query, headerLength)
	if !ok || len(query) < at+4 {
		return codeFormat
	}
	q.kind, q.class = binary.BigEndian.Uint16(query[at:]), binary.BigEndian.Uint16(query[at+2:])
	q.end = at + 4
	records := int(binary.BigEndian.Uint16(query[6:])) + int(binary.BigEndian.Uint16(query[8:])) + int(binary.BigEndian.Uint16(query[10:]))
	if records > mostRecords {
		return codeFormat
	}
	return q.extra(query, records)
}

// name reads the name of the question, in which nothing can be compressed.
func (q *question) name(query []byte, at int) (end int, ok bool) {
	for begin := at; at < len(query); {
		n := int(query[at])
		at++
		if n == 0 {
			return at, true
		}
		if n > longestLabel || at+n > len(query) || at+n-begin > longestName-1 {
			return 0, false
		}
		if q.labels > 0 {
			q.text = append(q.text, '.')
		}
		q.starts[q.labels] = uint8(len(q.text))
		q.labels++
		for _, c := range query[at : at+n] {
			q.strange = q.strange || c <= ' ' || c == '.' || c >= 0x7f
			q.text = append(q.text, lower(c))
		}
		at += n
	}
	return 0, false
}

func lower(c byte) byte {
	if c >= 'A' && c <= 'Z' {
		return c + 'a' - 'A'
	}
	return c
}

// extra reads the records after the question, of which only that for EDNS
// matters.
func (q *question) extra(query []byte, records int) (code int) {
	at := q.end
	for range records {
		root := at < len(query) && query[at] == 0
		for at < len(query) && query[at] != 0 && query[at] < 0xc0 {
			at += int(query[at]) + 1
		}
		if at < len(query) && query[at] >= 0xc0 { // a pointer ends a name
			at++
		}
		at++
		if at+10 > len(query) {
			return codeFormat
		}
		kind, class := binary.BigEndian.Uint16(query[at:]), binary.BigEndian.Uint16(query[at+2:])
		if kind == typeOPT && root {
			if q.edns {
				return codeFormat
			}
			q.edns, q.secure, q.size = true, query[at+6]&0x80 != 0, max(int(class), plainSize)
			if query[at+5] != 0 {
				return codeVersion
			}
		}
		data := at + 10
		if at = data + int(binary.BigEndian.Uint16(query[at+8:])); at > len(query) {
			return codeFormat
		}
		if kind == typeOPT && root {
			q.options = query[data:at]
		} else {
			q.signed = true
		}
	}
	return codeOK
}

// label returns a label, counted from the end of the name if i is below 0.
func (q *question) label(i int) []byte {
	if i < 0 {
		i += q.labels
	}
	if i < 0 || i >= q.labels {
		return nil
	}
	if i == q.labels-1 {
		return q.text[q.starts[i]:]
	}
	return q.text[q.starts[i] : q.starts[i+1]-1]
}

// between returns the labels from one to before another, with dots.
func (q *question) between(from, to int) []byte {
	if from >= to {
		return nil
	}
	if to == q.labels {
		return q.text[q.starts[from]:]
	}
	return q.text[q.starts[from] : q.starts[to]-1]
}

// offset returns where a label begins, counted from the beginning of the name.
func (q *question) offset(label int) int {
	if label == q.labels {
		return len(q.text) + min(q.labels, 1)
	}
	return int(q.starts[label]) // a length byte stands for each dot, and one before the first label
}
