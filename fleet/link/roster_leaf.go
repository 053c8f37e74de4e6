package link

import (
	"time"

	"github.com/edgecache/edgecache/fleet/roster"
)

const (
	// namedProtocol follows [Protocol] in a leaf's handshake. A leaf that does not trust its parent
	// sends no hello, and the operator must still learn which one it is. So that leaf appends
	// its name at its next try. Others do not, because this part of the handshake is not encrypted.
	namedProtocol = "edgecache-leaf-name/"

	newsEntries  = 100 // in one frame
	newsRefusals = 32
	reviewEvery  = 10 // ticks
)

// A process is what a leaf says of itself in its hello, so that it can be missed.
type process struct {
	ID     string        `json:"id"`
	Former string        `json:"former,omitempty"`
	Turn   uint64        `json:"turn,omitempty"`
	Age    time.Duration `json:"age"`
}

func (l *Leaf) process() process {
	return process{ID: l.self.ID, Former: l.former, Turn: l.connects.Load(), Age: time.Since(l.started)}
}

// news are a part of one parent's roster, for another node.
type news struct {
	Now     time.Time        `json:"now"` // by the sender's clock
	Entries []roster.Entry   `json:"entries,omitempty"`
	Refused []roster.Refusal `json:"refused,omitzero"` // nil: as before
}

// A teller passes the roster of a leaf that is a parent up one connection.
type teller struct {
	cursor  uint64
	refused bool // the parent has rows of refusals
}

// tellChanges sends what has changed in the book, as far as the connection has room.
func (t *teller) tellChanges(c *Conn, below *Parent) {
	for c.HasRoom() {
		var entries []roster.Entry
		if entries, t.cursor = below.book.Changes(t.cursor, newsEntries); len(entries) == 0 {
			return
		}
		c.Send(withJSON([]byte{kindNews}, news{Now: time.Now(), Entries: entries}))
	}
}

func (t *teller) tellRefusals(c *Conn, below *Parent) {
	if rows := roster.First(newsRefusals, below.refusedBelow()); len(rows) > 0 || t.refused {
		t.refused = len(rows) > 0
		c.Send(withJSON([]byte{kindNews}, news{Now: time.Now(), Refused: append([]roster.Refusal{}, rows...)}))
	}
}

// tell is called at each tick, and with 0 before the farewell.
func (u *uplink) tell(tick int) {
	below := u.leaf.below.Load()
	if below == nil {
		return
	}
	u.telling.Lock()
	defer u.telling.Unlock()
	if u.teller.tellChanges(u.conn, below); tick%reviewEvery == 1 {
		u.teller.tellRefusals(u.conn, below)
	}
}
