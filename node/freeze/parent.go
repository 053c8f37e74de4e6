package freeze

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"sync"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/netio/transfer"
	"github.com/edgecache/edgecache/registry"
)

// Each frame is its kind and JSON. The state and the snapshots come with package transfer, under
// the name stateFile and under their ids. The changes since a cursor have a name of the form changesFile.
const (
	kindNews   = link.KindSnapshots + 1 + iota // goes down
	kindReport                                 // goes up
)

const (
	stateFile   = "state.json"
	changesFile = "changes-%d-%d.json"
)

// news say which state a parent has. They tell a leaf with rules nothing but that something has changed.
type news struct {
	version
	IsBehind bool `json:"is_behind,omitempty"`
}

// A report says by which of its parent's commands a leaf serves, and how far its own leaves are.
type report struct {
	Newest uint64 `json:"newest"`
	Below  tally  `json:"below"`
}

// A tally counts the leaves below a node.
type tally struct {
	Leaves int `json:"leaves"`
	Done   int `json:"done"` // those that have the node's last command
}

func (t *tally) add(other tally) { t.Leaves, t.Done = t.Leaves+other.Leaves, t.Done+other.Done }

func frameOf(kind byte, v any) []byte {
	text, _ := json.Marshal(v) // these types cannot fail
	return append([]byte{kind}, text...)
}

// parent is the part of a keeper that serves leaves.
type parent struct {
	*Keeper
	telling sync.Mutex // protects the fields below, and is taken before Keeper.mu
	leaves  map[*link.Conn]*child
	told    []byte // the last news
}

type child struct {
	files  *transfer.Mux
	report report
}

func (p *parent) init(k *Keeper) { p.Keeper, p.leaves = k, map[*link.Conn]*child{} }

// ForLeaves returns the handler for the connections of the node's leaves.
func (k *Keeper) ForLeaves() link.Handler { return &k.parent }

// tell sends the news to all leaves, if there are any.
func (p *parent) tell() {
	p.telling.Lock()
	defer p.telling.Unlock()
	p.tellLocked()
}

func (p *parent) tellLocked() {
	frame := frameOf(kindNews, news{p.current(), p.IsBehind()})
	if bytes.Equal(frame, p.told) {
		return
	}
	p.told = frame
	for conn := range p.leaves {
		conn.Send(frame)
	}
	signal(p.leaf.wake)
}

func (p *parent) count() (t tally) {
	p.telling.Lock()
	defer p.telling.Unlock()
	newest := p.current().Newest
	for _, c := range p.leaves {
		below := c.report.Below
		if t.Leaves += 1 + below.Leaves; c.report.Newest >= newest {
			t.Done += 1 + below.Done
		}
	}
	return t
}

// Connected implements [link.Handler].
func (p *parent) Connected(conn *link.Conn) {
	p.telling.Lock()
	defer p.telling.Unlock()
	o := conn.Transfers(link.Bodies, link.KindSnapshots, func(f func()) { go f() })
	o.Open = func(r transfer.Request) (io.ReadCloser, error) {
		data, err := p.fileFor(r.ID, conn.Rights().Reads)
		return io.NopCloser(bytes.NewReader(data)), err
	}
	p.tellLocked()
	conn.Send(p.told)
	p.leaves[conn] = &child{files: transfer.New(o)}
	signal(p.leaf.wake)
}

// Received implements [link.Handler].
func (p *parent) Received(conn *link.Conn, frame []byte) {
	p.telling.Lock()
	c := p.leaves[conn]
	p.telling.Unlock()
	var err error
	switch {
	case c == nil:
	case frame[0] == link.KindSnapshots:
		err = c.files.Receive(frame)
	case frame[0] == kindReport:
		var r report
		err = json.Unmarshal(frame[1:], &r)
		p.telling.Lock()
		c.report = r
		p.telling.Unlock()
		signal(p.leaf.wake)
	}
	if err != nil {
		conn.Close(err)
	}
}

// Ended implements [link.Handler].
func (p *parent) Ended(conn *link.Conn, _ error) {
	p.telling.Lock()
	defer p.telling.Unlock()
	if c := p.leaves[conn]; c != nil {
		c.files.Close()
	}
	delete(p.leaves, conn)
	signal(p.leaf.wake)
}

// fileFor returns the state or a snapshot as a leaf with some rules may have it.
func (p *parent) fileFor(name string, reads *registry.Reads) ([]byte, error) {
	var since cursor
	_, err := fmt.Sscanf(name, changesFile, &since.Journal, &since.Changes)
	if name == stateFile || err == nil {
		if reads != nil {
			return p.summaryFor(reads).encode(), nil
		}
		return p.stateSince(since), nil
	}
	id, _ := strconv.ParseUint(name, 10, 64) // no freeze has the id 0
	switch s := p.snapshotOf(id); {
	case s == nil:
		return nil, errEnded
	case reads == nil:
		return s.packed, nil
	default:
		return pack(p.readable(s, reads)), nil
	}
}
