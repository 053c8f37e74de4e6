package freeze

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/netio/transfer"
	"github.com/edgecache/edgecache/registry"
)

// Each frame is its kind and JSON. The state and the snapshots come with package transfer, under
// the name stateFile and under their ids.
const (
	kindNews   = link.KindSnapshots + 1 + iota // goes down
	kindReport                                 // goes up
)

const stateFile = "state.json"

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
	if name == stateFile {
		return p.stateFor(reads), nil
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

func (p *parent) readable(s *snapshot, reads *registry.Reads) []*registry.Entry {
	return slices.DeleteFunc(slices.Clone(s.entries), func(e *registry.Entry) bool { return !p.cache.Hands(e.Key, reads) })
}

// stateFor spells out for a leaf with rules which of its names are taken out, since scopes and selectors may have other names.
func (p *parent) stateFor(reads *registry.Reads) []byte {
	p.mu.Lock()
	whole, snapshots, text := p.state.clone(), maps.Clone(p.snapshots), p.currentLocked().text
	p.mu.Unlock()
	if reads == nil {
		return text
	}
	shown, ends := newState(), whole.index()
	shown.addEnd(registry.Selector{}, end{Command: whole.newest(), Keep: time.Now().Add(registry.LongestFreeze).UnixMilli()}) // it covers nothing
	for _, f := range whole.freezes {
		entries := p.readable(snapshots[f.ID], reads)
		for _, e := range entries {
			if out := ends.find(p.cache, &f, e); out != nil {
				shown.addEnd(registry.Selector{Key: e.Key}, out.end)
			}
		}
		if len(entries) > 0 {
			by := ""
			if isAutomatic(f.By) {
				by = automaticBy + "a member"
			}
			shown.freezes[f.ID] = registry.Freeze{By: by, ID: f.ID, FreezeScope: registry.FreezeScope{Registry: f.Registry}, At: f.At, Oldest: f.Oldest, Until: f.Until, Services: len(entries)}
		}
	}
	return shown.encode()
}

// leaf is the part of a keeper that follows a parent.
type leaf struct {
	*Keeper
	wake chan struct{}

	hearing sync.Mutex // protects the fields below, and is taken before Keeper.mu
	uplink  *uplink    // nil: there is none
}

type uplink struct {
	conn  *link.Conn
	files *transfer.Mux
	news  *news // the last ones
}

func (l *leaf) init(k *Keeper) { l.Keeper, l.wake = k, make(chan struct{}, 1) }

// ForParent returns the handler for the connection to the node's parent.
func (k *Keeper) ForParent() link.Handler { return &k.leaf }

// Connected implements [link.Handler].
func (l *leaf) Connected(conn *link.Conn) {
	up := &uplink{conn: conn, files: transfer.New(conn.Transfers(link.Small, link.KindSnapshots, func(f func()) { go f() }))}
	l.hearing.Lock()
	l.uplink = up
	l.hearing.Unlock()
	l.spawn(func() { l.follow(up) })
}

// Received implements [link.Handler].
func (l *leaf) Received(conn *link.Conn, frame []byte) {
	l.hearing.Lock()
	up := l.uplink
	l.hearing.Unlock()
	var err error
	switch {
	case up == nil:
	case frame[0] == link.KindSnapshots:
		err = up.files.Receive(frame)
	case frame[0] == kindNews:
		err = l.hear(up, frame[1:])
	}
	if err != nil {
		conn.Close(err)
	}
}

func (l *leaf) hear(up *uplink, text []byte) error {
	n := &news{}
	if err := json.Unmarshal(text, n); err != nil {
		return err
	}
	l.hearing.Lock()
	if up.news = n; n.IsBehind || n.Newest > l.current().Newest {
		l.fallBehind()
	}
	l.hearing.Unlock()
	l.parent.tell()
	signal(l.wake)
	return nil
}

// Ended implements [link.Handler].
func (l *leaf) Ended(*link.Conn, error) {
	l.hearing.Lock()
	defer l.hearing.Unlock()
	if l.uplink != nil {
		l.uplink.files.Close()
		l.uplink = nil
	}
}

// follow takes each state of a parent, and reports to it, until the connection ends.
func (l *leaf) follow(up *uplink) {
	ctx, cancel := context.WithCancel(up.conn.Context())
	defer cancel()
	defer context.AfterFunc(l.ctx, cancel)()
	defer signal(l.wake) // it may have been meant for the next connection
	has, reported := l.current(), []byte(nil)
	for ctx.Err() == nil {
		l.hearing.Lock()
		n := up.news
		setbacks, _ := l.lag()
		l.hearing.Unlock()
		if n != nil && !n.IsBehind {
			if n.Digest != has.Digest {
				if err := l.take(ctx, up); err != nil {
					l.logFailure(ctx, err)
					continue
				}
			}
			has = n.version
			l.catchUp(setbacks)
			l.parent.tell()
		}
		if frame := frameOf(kindReport, report{has.Newest, l.parent.count()}); !bytes.Equal(frame, reported) {
			reported = frame
			up.conn.Send(frame)
		}
		select {
		case <-ctx.Done():
		case <-l.wake:
		}
	}
}

func (l *leaf) logFailure(ctx context.Context, err error) {
	if ctx.Err() == nil && !errors.Is(err, transfer.ErrNoBody) { // that freeze has just ended
		l.Logger.Warn("freeze: the parent's freezes cannot be fetched", "err", err)
	}
	_ = retry.Sleep(ctx, time.Second) // the caller looks at ctx
}

func (l *leaf) take(ctx context.Context, up *uplink) error {
	read := func(name string) ([]byte, error) {
		file, err := up.files.Open(ctx, transfer.Request{ID: name})
		if err != nil {
			return nil, err
		}
		defer file.Close()
		defer context.AfterFunc(ctx, func() { file.Close() })()
		return io.ReadAll(file)
	}
	text, err := read(stateFile)
	if err != nil {
		return err
	}
	if err = l.adopt(text, true, func(id uint64) ([]byte, error) { return read(strconv.FormatUint(id, 10)) }); err == nil {
		_ = l.sync(ctx) // a leaf whose disk fails follows all the same, and is not synced after a restart
	}
	return err
}
