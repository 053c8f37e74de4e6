package redis

import (
	"context"
	"net"
	"time"

	"github.com/edgecache/edgecache/registry"
)

const BelievedAfter = believedAfter

// Histories and its methods are those that a source uses.
type Histories struct{ histories }

func (h *Histories) Lost(info, token string) time.Duration { return h.lost(parseServer(info), token) }

// Age returns how old the data of a server count as, and why it is cut off.
func (h *Histories) Age(info string) (time.Duration, error) {
	s := parseServer(info)
	return h.note(s).age(s), s.detached()
}

// StillHas reports whether a server counts as having the data of the masters that have answered.
func (h *Histories) StillHas(info string, masters ...string) bool {
	for _, master := range masters {
		h.superseded(parseServer(master))
	}
	_, _, known := h.demotion(parseServer(info))
	return known
}

// Wish returns what a source with these options makes of the wishes of an
// answer.
func Wish(o Options, said registry.Freshness, left time.Duration, heard bool) registry.Freshness {
	(&Source{options: o}).wish(&said, left, 0, heard)
	return said
}

func Explain(err error) error { return explain(err) }

func NewGuard(c net.Conn) net.Conn { return newGuard(c, leastPassed) }

// NewTrimmingGuard returns a guard that passes on most bytes of the texts of an answer.
func NewTrimmingGuard(c net.Conn, most int64) net.Conn { return newGuard(c, most) }

// CountMessages counts the answers in a text that arrives in pieces.
func CountMessages(text string, size int) (messages int, err error) {
	var f frames
	for len(text) > 0 && err == nil {
		n := min(max(size, 1), len(text))
		var more int
		more, err = f.count([]byte(text[:n]))
		messages, text = messages+more, text[n:]
	}
	return messages, err
}

// Instances returns the record of a service whose value is text, alone or as
// the only field of a hash.
func Instances(text string, hash bool) (*registry.Record, error) {
	v := value{kind: kindString, text: []byte(text)}
	if hash {
		v = value{kind: kindHash, fields: map[string]string{"id": text}}
	}
	return v.service("name")
}

func (s *Source) Probe(ctx context.Context, at string) error {
	return s.probe(ctx, at)
}
