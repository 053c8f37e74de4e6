package freeze

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"strconv"
	"sync"
	"time"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/netio/transfer"
	"github.com/edgecache/edgecache/registry"
)

// A Lease is what makes a leaf synced.
type Lease interface {
	// Lag returns how long ago the leaf last had every invalidation that a majority of the members had, if it knows that.
	Lag() (lag time.Duration, ok bool)
}

// leaf is the part of a keeper that follows a parent.
type leaf struct {
	*Keeper
	wake      chan struct{}
	following chan struct{} // lets the work for one parent end before that for the next begins

	hearing sync.Mutex // protects the fields below, and is taken before Keeper.mu
	uplink  *uplink    // nil: there is none
}

type uplink struct {
	conn  *link.Conn
	files *transfer.Mux
	news  *news // the last ones
}

func (l *leaf) init(k *Keeper) {
	l.Keeper = k
	l.wake = make(chan struct{}, 1)
	l.following = make(chan struct{}, 1)
}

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
	newest, isFirst := l.current().Newest, up.news == nil
	up.news = n
	if n.IsBehind || n.Newest > newest || isFirst && n.Newest < newest {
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

// A standing says how a leaf's state relates to that of its parent.
type standing int

const (
	uncompared standing = iota
	inStep              // the parent has had all commands of the leaf, so its next state is a later one
	ahead               // the leaf may have a command that the parent lacks
)

// progress is how far a leaf has followed one parent.
type progress struct {
	standing   standing
	aheadSince time.Time
	has        version // the leaf has adopted this state of the parent, or a later one
	upto       cursor  // in the parent's journal
}

// askLeaseEvery is how often a leaf that is ahead looks whether its parent has caught up with the members.
const askLeaseEvery = 100 * time.Millisecond

// follow takes each state of a parent, and reports to it, until the connection ends.
func (l *leaf) follow(up *uplink) {
	l.following <- struct{}{}
	defer func() { <-l.following }()
	ctx, cancel := context.WithCancel(up.conn.Context())
	defer cancel()
	defer context.AfterFunc(l.ctx, cancel)()
	defer signal(l.wake) // it may have been meant for the next connection
	p := progress{has: l.current()}
	var reported []byte
	for ctx.Err() == nil {
		if err := l.step(ctx, up, &p); err != nil {
			l.logFailure(ctx, err)
			continue
		}
		r := report{Below: l.parent.count()}
		var due <-chan time.Time
		switch p.standing {
		case inStep:
			r.Newest = p.has.Newest
		case ahead:
			due = time.After(askLeaseEvery)
		case uncompared:
		}
		if frame := frameOf(kindReport, r); !bytes.Equal(frame, reported) {
			reported = frame
			up.conn.Send(frame)
		}
		select {
		case <-ctx.Done():
		case <-l.wake:
		case <-due:
		}
	}
}

// step acts on the parent's last news.
func (l *leaf) step(ctx context.Context, up *uplink, p *progress) error {
	hasAllMarks := p.standing == ahead && l.isSyncedSince(p.aheadSince) // first, since the news of a command precede its mark
	l.hearing.Lock()
	n := up.news
	setbacks, _ := l.lag()
	l.hearing.Unlock()
	if n == nil {
		return nil
	}
	hasAllCommands := hasAllMarks && !n.IsBehind
	if hasAllCommands || n.Digest != p.has.Digest {
		if err := l.take(ctx, up, p, hasAllCommands); err != nil {
			return err
		}
	} else if p.standing == uncompared {
		p.standing = inStep
	}
	p.has = n.version
	if p.standing == inStep && !n.IsBehind {
		l.catchUp(setbacks)
	}
	l.parent.tell()
	return nil
}

// isSyncedSince reports whether the parent has shown that it has all that a majority of the members had confirmed by a time.
func (l *leaf) isSyncedSince(t time.Time) bool {
	lag, ok := l.Lease.Lag()
	return ok && lag < time.Since(t)
}

func (l *leaf) logFailure(ctx context.Context, err error) {
	if ctx.Err() == nil && !errors.Is(err, transfer.ErrNoBody) { // that freeze has just ended
		l.Logger.Warn("freeze: the parent's freezes cannot be fetched", "err", err)
	}
	_ = retry.Sleep(ctx, time.Second) // the caller looks at ctx
}

// take adopts the parent's state. A parent that lacks commands of the leaf may be cut off from the members, so the leaf
// merges then, and is behind until it knows more. If the parent has all confirmed commands, the leaf's others are
// those of another cluster, of rebuilt members, or of a member that never got them confirmed, and go.
func (l *leaf) take(ctx context.Context, up *uplink, p *progress, hasAllCommands bool) error {
	name := stateFile
	if p.standing == inStep && p.upto != (cursor{}) {
		name = fmt.Sprintf(changesFile, p.upto.Journal, p.upto.Changes)
	}
	text, err := up.read(ctx, name)
	if err != nil {
		return err
	}
	theirs, err := parseState(text)
	if err != nil {
		return err
	}
	how, next := replacing, inStep
	switch {
	case theirs.isPart:
		how = merging
	case hasAllCommands:
	case p.standing == inStep && theirs.newest() >= l.current().Newest: // a parent that is a leaf can go back itself
	case l.isAheadOf(theirs):
		how, next = merging, ahead
		theirs = l.withoutEnded(theirs)
		l.fallBehind()
	}
	if err := l.adopt(theirs, how, func(id uint64) ([]byte, error) { return up.read(ctx, strconv.FormatUint(id, 10)) }); err != nil {
		return err
	}
	if next == ahead && p.standing != ahead {
		p.aheadSince = time.Now()
	}
	p.standing = next
	p.upto = theirs.upto
	_ = l.sync(ctx) // a leaf whose disk fails follows all the same, and is not synced after a restart
	return nil
}

// isAheadOf reports whether the leaf may have a command that a state lacks.
func (l *leaf) isAheadOf(theirs state) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now().UnixMilli()
	for of, own := range l.book.ends.All() {
		if e := theirs.ends[of]; own.Keep > now && (own.Command > e.Command || own.Thawed > e.Thawed) {
			return true
		}
	}
	if !theirs.isSummary() {
		return false
	}
	// A summary does not say which earlier commands it has.
	for id := range l.book.freezes {
		if _, ok := theirs.freezes[id]; !ok {
			return true
		}
	}
	for id := range theirs.freezes {
		if l.book.mayHaveEnded(id) {
			return true
		}
	}
	return false
}

// withoutEnded removes the freezes from a state whose ends the leaf may have had only as a summary.
func (l *leaf) withoutEnded(theirs state) state {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(theirs.freezes, func(id uint64, _ registry.Freeze) bool { return l.book.mayHaveEnded(id) })
	return theirs
}

func (up *uplink) read(ctx context.Context, name string) ([]byte, error) {
	file, err := up.files.Open(ctx, transfer.Request{ID: name})
	if err != nil {
		return nil, err
	}
	defer file.Close()
	defer context.AfterFunc(ctx, func() { file.Close() })()
	return io.ReadAll(file)
}
