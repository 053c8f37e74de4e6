package transport

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"google.golang.org/grpc/credentials"
)

// What the ends say once TLS is up. The end that accepted the connection speaks
// first. So if it refuses the other end's certificate, the other end is
// reading, and gets the TLS alert instead of a reset connection.
//
//	accepted: label, nonce
//	dialed:   label, nonce, proofs
//	accepted: verdict, and then proofs if it is welcome, or else noCluster if that is so
//
// A label is preceded by its length in one byte. Proofs are preceded by their
// number in one byte, and have 32 bytes each.
const (
	welcome    = 0
	otherLabel = 1
	noKey      = 2
	noCluster  = 3

	nonceSize = 32
	proofText = "edgecache peer v1"
)

// A session is a connection in the handshake.
type session struct {
	conn     *tls.Conn
	keys     [][]byte
	exported []byte    // a secret that only the two ends of this TLS session have
	nonces   [2][]byte // of the end that dialed, and of the other one
	label    string
	common   [][]byte // the keys that both ends have

	unattached func() bool // see Options
}

// A proven connection leads to a peer that was let in.
type proven struct {
	*tls.Conn
	keys [][]byte // that both ends have
}

// certified returns the public key in the peer's certificate, or nil if it has shown none.
func (p *proven) certified() []byte {
	if chain := p.ConnectionState().PeerCertificates; len(chain) > 0 {
		return chain[0].RawSubjectPublicKeyInfo
	}
	return nil
}

// handshake finds out whether the peer on a connection is let in. If not, it
// closes the connection.
func (t *Transport) handshake(ctx context.Context, raw net.Conn, dialed bool) (*proven, error) {
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	stopClosed := context.AfterFunc(t.ctx, func() { raw.Close() })
	defer stopClosed()
	raw.SetDeadline(time.Now().Add(t.handshakeLimit))
	conn, err := t.welcome(raw, dialed)
	switch {
	case errors.Is(err, credentials.ErrConnDispatched): // it is a guest's now
		stop()
		return nil, err
	case !stop():
		err = context.Cause(ctx)
	case t.ctx.Err() != nil:
		err = ErrClosed
	case err != nil:
		if err = explain(err); dialed && errors.Is(err, ErrNotAPeer) {
			err = fmt.Errorf("%w; %s", err, whatToJoin)
		}
	}
	if err != nil {
		raw.Close()
		return nil, err
	}
	if dialed {
		return conn, raw.SetDeadline(time.Time{})
	}
	return conn, raw.SetDeadline(time.Now().Add(setupTimeout)) // gRPC removes this deadline after its own greeting
}

func (t *Transport) welcome(raw net.Conn, dialed bool) (*proven, error) {
	if err := t.options.permits(raw.RemoteAddr().String()); err != nil {
		return nil, err
	}
	if guests := t.options.Guests; !dialed && guests.Serve != nil {
		raw.SetDeadline(time.Now().Add(max(t.handshakeLimit, guestTimeout)))
		replay, guest := asksFor(raw, guests.Protocol)
		switch {
		case guest:
			guests.Serve(replay)
			return nil, credentials.ErrConnDispatched
		case len(replay.first) == 0:
			return nil, errMute
		}
		raw = replay
		raw.SetDeadline(time.Now().Add(t.handshakeLimit))
	}
	s := session{label: t.options.Label, keys: t.options.Keys(), unattached: t.options.Unattached}
	if len(s.keys) > MaxKeys {
		s.keys = s.keys[:MaxKeys]
	}
	if dialed {
		s.conn = tls.Client(raw, t.tlsConfig())
	} else {
		s.conn = tls.Server(raw, t.tlsConfig())
	}
	if err := s.conn.Handshake(); err != nil {
		return nil, err
	}
	state := s.conn.ConnectionState()
	if state.NegotiatedProtocol != protocol {
		return nil, fmt.Errorf("%w: its protocol is %q, not %q", ErrNotAPeer, state.NegotiatedProtocol, protocol)
	}
	var err error
	if s.exported, err = state.ExportKeyingMaterial("EXPORTER-edgecache-peer", nil, 32); err != nil {
		return nil, err
	}
	if dialed {
		err = s.dial()
	} else {
		err = s.accept()
	}
	return &proven{s.conn, s.common}, err
}

func (s *session) dial() error {
	mine, greeting := s.greeting()
	label, theirs, err := s.readGreeting()
	if err != nil {
		return err
	}
	s.nonces = [2][]byte{mine, theirs}
	if label != s.label {
		// The peer is told this node's label, so that it can report the
		// difference too, but it gets no proofs.
		s.conn.Write(append(greeting, 0))
		s.read(1) // its verdict
		return s.refusedBy(s.otherLabel(label))
	}
	if _, err := s.conn.Write(s.appendProofs(greeting, "client")); err != nil {
		return err
	}
	verdict, err := s.read(1)
	if err != nil {
		return err
	}
	switch verdict[0] {
	case welcome:
		return s.verify("server")
	case otherLabel:
		return fmt.Errorf("the peer refuses this node: %w", ErrLabel)
	case noKey:
		return s.refusedBy(fmt.Errorf("the peer refuses this node: %w", ErrKeys))
	}
	return fmt.Errorf("%w: verdict %d", ErrNotAPeer, verdict[0])
}

func (s *session) accept() error {
	mine, greeting := s.greeting()
	if _, err := s.conn.Write(greeting); err != nil {
		return err
	}
	label, theirs, err := s.readGreeting()
	if err != nil {
		return err
	}
	s.nonces = [2][]byte{theirs, mine}
	proven := s.verify("client") // read even if the labels differ: unread bytes would reset the connection
	if label != s.label {
		s.refuse(otherLabel)
		return s.otherLabel(label)
	}
	if proven != nil {
		s.refuse(noKey)
		return proven
	}
	_, err = s.conn.Write(s.appendProofs([]byte{welcome}, "server"))
	return err
}

func (s *session) refuse(verdict byte) {
	said := []byte{verdict}
	if s.unattached != nil && s.unattached() {
		said = append(said, noCluster)
	}
	s.conn.Write(said)
}

// refusedBy completes a refusal with what the peer says after its verdict.
func (s *session) refusedBy(refusal error) error {
	if said, err := s.read(1); err == nil && said[0] == noCluster {
		return fmt.Errorf("%w; %w", refusal, ErrUnattached)
	}
	return refusal
}

func (s *session) otherLabel(theirs string) error {
	return fmt.Errorf("%w: the peer has %q, this node %q", ErrLabel, theirs, s.label)
}

// greeting returns a new nonce, and the greeting that contains it.
func (s *session) greeting() (nonce, greeting []byte) {
	nonce = make([]byte, nonceSize)
	rand.Read(nonce)
	greeting = append([]byte{byte(len(s.label))}, s.label...)
	return nonce, append(greeting, nonce...)
}

func (s *session) readGreeting() (label string, nonce []byte, err error) {
	n, err := s.read(1)
	if err != nil {
		return "", nil, err
	}
	b, err := s.read(int(n[0]) + nonceSize)
	if err != nil {
		return "", nil, err
	}
	return string(b[:n[0]]), b[n[0]:], nil
}

func (s *session) appendProofs(b []byte, role string) []byte {
	b = append(b, byte(len(s.keys)))
	for _, key := range s.keys {
		b = append(b, s.proof(key, role)...)
	}
	return b
}

// proof returns the proof that this end has a key. Only the label has no fixed
// length, so different inputs cannot result in the same bytes.
func (s *session) proof(key []byte, role string) []byte {
	h := hmac.New(sha256.New, key)
	io.WriteString(h, proofText+role)
	h.Write(s.exported)
	io.WriteString(h, s.label)
	h.Write(s.nonces[0])
	h.Write(s.nonces[1])
	return h.Sum(nil)
}

// verify reads the peer's proofs, and notes which keys both ends have. It
// returns an error if they have none in common, unless neither end has any
// keys.
func (s *session) verify(role string) error {
	n, err := s.read(1)
	if err != nil {
		return err
	}
	proofs, err := s.read(int(n[0]) * sha256.Size)
	if err != nil {
		return err
	}
	if len(s.keys) == 0 && len(proofs) == 0 {
		return nil
	}
	for _, key := range s.keys {
		want := s.proof(key, role)
		for p := proofs; len(p) > 0; p = p[sha256.Size:] {
			if hmac.Equal(want, p[:sha256.Size]) {
				s.common = append(s.common, key)
				break
			}
		}
	}
	if len(s.common) > 0 {
		return nil
	}
	switch {
	case len(s.keys) == 0:
		return fmt.Errorf("%w: this node has none", ErrKeys)
	case len(proofs) == 0:
		return fmt.Errorf("%w: the peer has none", ErrKeys)
	}
	return fmt.Errorf("%w: the peer has another one", ErrKeys)
}

func (s *session) read(n int) ([]byte, error) {
	b := make([]byte, n)
	_, err := io.ReadFull(s.conn, b)
	return b, err
}
