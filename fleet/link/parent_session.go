package link

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"

	"github.com/edgecache/edgecache/fleet/roster"
	"github.com/edgecache/edgecache/internal/model/releases"
	"github.com/edgecache/edgecache/internal/netio/access"
)

// maxSessions bounds those of one leaf, which greets several addresses at a time.
const maxSessions = 16

var (
	errRights   = errors.New("the leaf's token is gone or has expired, or its rights have changed")
	errReplaced = errors.New("the leaf has connected again")
)

// A leafID tells leaves apart. One that names no process is another leaf with each session.
type leafID struct{ token, process string }

// A session is a leaf that was let in.
type session struct {
	id     string
	peer   Peer
	leaf   leafID
	zone   string
	since  time.Time
	socket *socket
	pass   *access.Pass
	rights Rights
	most   *Rights       // those of the parent, which rights are within
	opened chan struct{} // closed when conn is set
	conn   *Conn         // set once, under Parent.mu
	quiet  quiet         // only for Parent.watch
	entry  roster.Entry

	scouted time.Time // see spreader

	credential credential

	told      atomic.Pointer[place]
	said      atomic.Pointer[Report]
	asked     atomic.Pointer[round] // the one that waits for this leaf
	roundTrip atomic.Int64
	hasLeaves atomic.Bool                      // it has sent news of some
	refused   atomic.Pointer[[]roster.Refusal] // by it, or below it
}

// Serve takes a connection of which nothing has been read. It does not wait.
func (p *Parent) Serve(raw net.Conn) {
	from, _ := netip.ParseAddrPort(raw.RemoteAddr().String())
	addr := from.Addr().Unmap()
	p.mu.Lock()
	defer p.mu.Unlock()
	conn := &socket{Conn: raw}
	if p.closed || !p.greeters.enter(conn, addr) {
		p.refusals.total.Add(1)
		raw.Close()
		return
	}
	p.wg.Go(func() {
		if !p.greet(conn, addr) {
			raw.Close()
		}
		p.greeters.leave(conn)
	})
}

// greet reports whether a connection has become a leaf's stream.
func (p *Parent) greet(raw *socket, from netip.Addr) bool {
	ctx, cancel := context.WithCancel(p.ctx)
	defer cancel()
	late := time.AfterFunc(stepTimeout, cancel)
	defer late.Stop()
	defer context.AfterFunc(ctx, func() { raw.Close() })()
	var protocols []string
	conn := tls.Server(raw, &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{Protocol}, SessionTicketsDisabled: true,
		GetCertificate: func(c *tls.ClientHelloInfo) (*tls.Certificate, error) {
			protocols = c.SupportedProtos
			return p.certificate(), nil
		},
	})
	var h hello
	if err := readGreeting(conn, maxHello, &h); err != nil {
		namesItselfNext := slices.Contains(protocols, namedProtocol)
		if slices.Contains(protocols, Protocol) && !namesItselfNext && strings.Contains(err.Error(), "certificate") { // alerts have no values to compare with
			p.refuse(from, &hello{Name: nameIn(protocols)}, false, errDistrust)
		}
		return false
	}
	s := &session{
		id: strings.ToLower(rand.Text()[:10]), zone: plain(h.Zone, maxName), since: time.Now(), socket: raw, opened: make(chan struct{}),
		peer: Peer{Name: plain(h.Name, maxName), Version: releases.Number(plain(h.Version, maxName)), Address: raw.RemoteAddr().String(), Minor: h.Minor},
	}
	s.entry = p.entryOf(s, h.Process)
	s.leaf.process, s.scouted = cmp.Or(plain(h.Process.ID, maxName), s.id), s.since
	w, err := p.admit(s, from, s.credential.choose(&h, p.setup.Rotations))
	if err != nil {
		if !h.Scouts || s.pass == nil {
			isKnown := s.pass != nil && !s.pass.Anonymous || errors.Is(err, errOldLeaf) // only its release keeps that one out
			p.refuse(from, &h, isKnown, err)
		}
		w.Refused = err.Error()
		_ = writeGreeting(conn, w) // the connection ends either way
		return false
	}
	if err := w.Place.admits(hop{h.Process.ID, s.peer.Name}); err != nil { // the leaf finds the same, and goes
		p.refuse(from, &h, true, err)
	}
	p.greeters.leave(raw)
	late.Reset(stepTimeout)
	if writeGreeting(conn, w) == nil && p.awaitStream(ctx, conn, s) {
		return true
	}
	return !p.remove(s, false)
}

// awaitStream waits for the one byte with which a leaf takes the offer. A leaf that prefers another
// parent closes the connection instead. gRPC may speak before that, which saves a round trip.
func (p *Parent) awaitStream(ctx context.Context, conn *tls.Conn, s *session) bool {
	taken := make(chan struct{})
	select {
	case p.handover.conns <- sessionConn{readLater{conn, taken}, s}:
	case <-ctx.Done():
	}
	_, err := conn.Read(make([]byte, 1))
	if close(taken); err != nil {
		return false
	}
	select {
	case <-s.opened:
		return true
	case <-ctx.Done():
		return false
	}
}

// A readLater is not read before a channel is closed.
type readLater struct {
	net.Conn
	begin chan struct{}
}

func (c readLater) Read(b []byte) (int, error) {
	<-c.begin
	return c.Conn.Read(b)
}

// admit gives a session its rights and its place, or says why not.
func (p *Parent) admit(s *session, from netip.Addr, token string) (w welcome, err error) {
	if s.pass, err = p.setup.Admit(from, token); err != nil {
		return w, err
	}
	defer func() {
		if err != nil {
			s.pass.Release()
		}
	}()
	policy, pass := p.policy.Load(), s.pass
	if err := policy.allows(pass); err != nil {
		pass.Audit(s.peer.Name, "leaf-connect", "", err)
		return w, err
	}
	if s.peer.Minor < oldestMinor {
		return w, errOldLeaf
	}
	w = welcome{Name: p.setup.Name, Version: p.setup.Version, Minor: Minor}
	w.Place, s.most = p.place()
	switch {
	case len(w.Place.Cluster) == 0 && p.setup.Above != nil:
		return w, errors.New("it is a leaf that has never reached a parent itself")
	case len(w.Place.Cluster) == 0:
		return w, errors.New("it has not entered its cluster yet")
	}
	s.rights = Rights{Token: pass.Token, Invalidate: pass.Invalidate || pass.Anonymous && policy.Insecure, Write: pass.Write, Registries: pass.Registries, Reads: pass.Reads}
	if s.most != nil {
		s.rights = s.rights.within(s.most)
	}
	at := w.Place
	s.told.Store(&at)
	s.said.Store(&Report{})
	w.Rights = s.rights.saved()
	w.Leaves, err = p.add(s, policy)
	return w, err
}

// add returns how many other leaves there are. The sessions of one leaf share a place, so one that a
// NAT has forgotten does not keep the next out.
func (p *Parent) add(s *session, policy *Policy) (others int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.leaf.token = s.pass.Token
	if len(p.sessions[s.leaf]) == 0 {
		if err := p.takePlaceLocked(s, policy); err != nil {
			return 0, err
		}
	}
	if has := len(p.sessions[s.leaf]); has >= maxSessions {
		return 0, fmt.Errorf("it has %d connections of this leaf already; name it fewer times in parent.address", has)
	}
	p.sessions[s.leaf] = append(p.sessions[s.leaf], s)
	return len(p.sessions) - 1, nil
}

// takePlaceLocked finds a place for the first session of a leaf. If there is none, the leaf gets that
// of a silent namesake, which it may have been before a power cut, or which names no process.
func (p *Parent) takePlaceLocked(s *session, policy *Policy) (full error) {
	switch token := s.leaf.token; {
	case len(p.sessions) >= policy.Max:
		full = fmt.Errorf("it has %d leaves, which is its leaves.max; raise that and run `edgecache reload` on the parent, or add parents", policy.Max)
	case policy.PerToken > 0 && p.byToken[token] >= policy.PerToken:
		full = fmt.Errorf("it has %d leaves with token %s, which is its leaves.per_token; raise that and run `edgecache reload` on the parent, or use another token", policy.PerToken, token)
	default:
		p.byToken[token]++
		return nil
	}
	for id, sessions := range p.sessions {
		isNamesake := id.token == s.leaf.token && sessions[0].peer.Name == s.peer.Name
		if isNamesake && time.Since(sessions[0].socket.lastRead()) > doubtSilence*tickEvery {
			s.leaf = id
			return nil
		}
	}
	return full
}

// begin gives a session its stream, unless it has had one, and ends the earlier ones of its leaf.
func (p *Parent) begin(s *session, c *Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	sessions := p.sessions[s.leaf]
	if s.conn != nil || !slices.Contains(sessions, s) {
		return false
	}
	for _, earlier := range sessions[:slices.Index(sessions, s)] {
		if earlier.conn != nil {
			earlier.conn.cut(errReplaced)
		}
	}
	s.conn = c
	return true
}

// remove forgets a session, and reports whether it did. One that has a stream stays
// until that has ended.
func (p *Parent) remove(s *session, ended bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.conn != nil && !ended {
		return false
	}
	s.pass.Release()
	if p.sessions[s.leaf] = slices.DeleteFunc(p.sessions[s.leaf], func(other *session) bool { return other == s }); len(p.sessions[s.leaf]) > 0 {
		return true
	}
	delete(p.sessions, s.leaf)
	if p.byToken[s.leaf.token]--; p.byToken[s.leaf.token] == 0 {
		delete(p.byToken, s.leaf.token)
	}
	return true
}

// serveStream serves the one stream of a session.
func (p *Parent) serveStream(g grpc.ServerStream) error {
	from, _ := peer.FromContext(g.Context())
	s := from.AuthInfo.(admission).session
	c := newConn(&stream{g, s.socket}, s.peer, s.rights, MaxFrame)
	c.audit = func(what, detail string, err error) { s.pass.Audit(s.peer.Name, what, detail, err) }
	if !p.begin(s, c) {
		return errors.New("a connection has one stream")
	}
	close(s.opened)
	defer p.remove(s, true)
	defer p.guard(s)()
	if err := p.policy.Load().allows(s.pass); err != nil { // it may have changed since the greeting, like the place
		c.Close(err)
	}
	at, most := p.place()
	s.follow(&at, most)
	p.offerSuccessor(s)
	p.setup.Logger.Debug("leaf connected", "leaf", s.peer.Name, "address", s.peer.Address, "token", s.pass.Token)
	p.arrive(s)
	s.askAlone()
	err := c.serve(p.setup.Handler, func(_ *Conn, frame []byte) { p.received(s, frame) })
	p.depart(s, err)
	if s.settle(); errors.Is(err, ErrSlow) {
		p.refusals.slow.Add(1)
		p.warn("leaf dropped; it will connect again and catch up", "leaf", s.peer.Name, "address", s.peer.Address, "because", err)
	}
	p.setup.Logger.Debug("leaf gone", "leaf", s.peer.Name, "address", s.peer.Address, "because", err)
	return nil
}

// follow tells the leaf what has changed above it.
func (s *session) follow(at *place, most *Rights) {
	if most != s.most {
		s.conn.Close(errors.New("its own rights have changed"))
	} else if !s.told.Swap(at).equal(*at) {
		s.conn.Send(withJSON([]byte{kindPlace}, at))
	}
}

func (p *Parent) received(s *session, frame []byte) {
	switch frame[0] {
	case kindPing:
		s.conn.Send(binary.AppendUvarint([]byte{kindPong}, uint64(p.setup.Above.RoundTrip())))
	case kindReport:
		s.hear(frame[1:])
	case kindAnswer:
		s.hear(frame[1:])
		s.settle()
	case kindNews:
		p.hearNews(s, frame[1:])
	case kindToken:
		p.switchToken(s, frame[1:])
	case kindPage:
		p.fanOuts.deliver(s, frame[1:])
	}
}
