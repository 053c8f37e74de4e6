package link

import (
	"bytes"
	"encoding/json"
	"strings"
	"unicode"
)

// These are the kinds of this package's frames.
const (
	kindBye     = 1 + iota // text: why the connection ends
	kindPing               // up
	kindPong               // down
	kindPlace              // down: a place in JSON, when it has changed
	kindAsk                // down: somebody looks at the fleet
	kindAnswer             // up: a Report in JSON, after an ask
	kindReport             // up: the same, when synced has changed
	kindQuery              // down: a number of 8 bytes, and a question in JSON
	kindPage               // up: that number, and a page in JSON
	kindMark               // asks for kindArrived, see conn_lanes.go
	kindArrived            // how many more marks have come
	kindPart               // a lane, and some bytes of a frame
	kindPacked             // the size of a frame, and the frame in DEFLATE
	kindScout              // down: the number of the parent's leaves, see parent_spread.go
)

// kindToken has, downwards, the successor of the leaf's token, and upwards a tokenTaken in JSON.
const kindToken = 20

// kindNews has, upwards, news in JSON: what a leaf knows of its own leaves.
const kindNews = 24

// The greatest lengths in bytes of what the other end says.
const (
	maxReason = 600
	maxName   = 63
)

// plain makes text of the other end fit for logs and terminals.
func plain(text string, most int) string {
	return strings.Clone(strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return '?'
	}, strings.ToValidUTF8(text[:min(len(text), most)], "?")))
}

// withJSON appends a value of this package, whose types cannot fail.
func withJSON(head []byte, v any) []byte {
	b := bytes.NewBuffer(head)
	e := json.NewEncoder(b)
	e.SetEscapeHTML(false) // it would make a page up to six times as long
	_ = e.Encode(v)
	return b.Bytes()
}
