package transport

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"time"
)

// The reasons why this node refuses a peer, or a peer refuses this node.
var (
	ErrLabel       = errors.New("another label")
	ErrKeys        = errors.New("no key in common")
	ErrCertificate = errors.New("certificate")
	ErrNotAPeer    = errors.New("not an edgecache peer")
	ErrUnprotected = errors.New("not a loopback address: needs tls files, a keyring or insecure")
	ErrClosed      = errors.New("transport closed")
	ErrBusy        = errors.New("too many peers")

	// ErrUnattached comes with ErrLabel or ErrKeys if the peer says that it has no cluster.
	ErrUnattached = errors.New("it has no cluster yet")

	errRefused    = errors.New("refused by the peer")
	errGossipPort = fmt.Errorf("%w: this is a node's gossip port", ErrNotAPeer)
)

// GossipPort is what a node answers on its gossip port to a node that takes it
// for the port of streams. That node's TLS reads the first five bytes as a
// record header, by which explain recognises them.
const GossipPort = "GOSSIP is what this port speaks, and not TLS\n"

// whatToJoin follows the reason why there is no peer at an address that was
// dialed.
const whatToJoin = "set gossip.join to the other node's gossip.peer_listen, not its gossip.listen"

// explain finds out which of the errors above a failed handshake means. TLS
// alerts have no values to compare with, so it looks at their text.
func explain(err error) error {
	var record tls.RecordHeaderError
	var timeout net.Error
	text := err.Error()
	switch {
	case Refused(err):
		return err
	case errors.As(err, &record) && string(record.RecordHeader[:]) == GossipPort[:len(record.RecordHeader)]:
		return errGossipPort
	case errors.As(err, &record):
		return fmt.Errorf("%w: it does not speak TLS", ErrNotAPeer)
	case strings.Contains(text, "certificate"):
		if strings.Contains(text, "remote error") {
			return fmt.Errorf("%w: the peer refuses ours: %w", ErrCertificate, err)
		}
		return fmt.Errorf("%w: %w", ErrCertificate, err)
	case strings.Contains(text, "tls: "):
		return fmt.Errorf("%w: %w", ErrNotAPeer, err)
	case errors.Is(err, os.ErrDeadlineExceeded) || errors.As(err, &timeout) && timeout.Timeout():
		return fmt.Errorf("%w: no handshake within %v", ErrNotAPeer, setupTimeout)
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("%w: it closed the connection in the handshake", ErrNotAPeer)
	}
	return err
}

// Refused reports whether an error means that one end refused the other. Other
// errors mean that the connection failed.
func Refused(err error) bool {
	for _, target := range []error{ErrLabel, ErrKeys, ErrCertificate, ErrNotAPeer, ErrUnprotected, ErrBusy, errRefused} {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}

// NodeAnswered reports whether an error of [Transport.Dial] means that there is
// a node at the address, though one end refused the other. After any other
// error there may be nobody, or a program that is not a node.
func NodeAnswered(err error) bool {
	for _, target := range []error{ErrLabel, ErrKeys, ErrCertificate, ErrBusy, errRefused, errGossipPort} {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}

const (
	refusedEvery  = time.Minute
	refusedAtMost = 1024 // addresses remembered
)

// logRefused logs that this node refused a peer that dialed, for each address at
// most once in refusedEvery.
func (t *Transport) logRefused(address string, err error) {
	if !Refused(err) {
		return
	}
	now := time.Now()
	t.mu.Lock()
	last, known := t.refused[address]
	if known && now.Sub(last) < refusedEvery {
		t.mu.Unlock()
		return
	}
	if len(t.refused) >= refusedAtMost {
		clear(t.refused)
	}
	t.refused[address] = now
	t.mu.Unlock()
	t.options.Logger.Warn("peer refused", "address", address, "error", err)
}
