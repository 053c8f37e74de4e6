package gossip

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/gossip/internal/keyring"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/registry"
)

// The kinds of frames for the rotation of keys, in their first byte. The
// protocol's core does not see these frames. The rest of a frame is JSON. A
// node that does not know a kind skips the frame.
const (
	kindKeyring       = 0x50 + iota // has the receiver do a step of a rotation
	kindKeyringAnswer               // the result
)

const (
	askAgainEvery = 500 * time.Millisecond // a member that has not answered
	checkFor      = 4 * time.Second        // the limit for asking whether all members are ready for a step
	longestAsk    = 16 << 10
)

// A keyringAsk asks a member to do a step of a rotation. Without a step it only
// asks for the member's keys.
type keyringAsk struct {
	Token uint64               `json:"token"`
	Step  registry.KeyringStep `json:"step,omitempty"`
	Key   string               `json:"key,omitempty"`
}

// A keyringAnswer has the fingerprints of a member's keys, the one in use
// first.
type keyringAnswer struct {
	Token uint64   `json:"token"`
	Keys  []string `json:"keys"`
	Error string   `json:"error,omitempty"`

	from protocol.NodeID
}

var (
	errNoKeyring = errors.New("this node has no keys: set gossip.secret_file")
	errAgreedKey = errors.New("this node has no keys to manage: without gossip.secret_file, the members agree on a gossip key by themselves, and change it when one is expelled")
)

// KeysIn returns the fingerprints of the keys in a secret_file, the one in use
// first.
func KeysIn(path string) (fingerprints []string, err error) { return keyring.FingerprintsIn(path) }

// noKeyring returns why a node without secret_file cannot list or change keys.
func (n *Node) noKeyring() error {
	if n.agreed != nil {
		return errAgreedKey
	}
	return errNoKeyring
}

// Keyring returns the fingerprints of all members' keys.
func (n *Node) Keyring(ctx context.Context) (registry.KeyringReport, error) {
	if !n.keys.HasFile() {
		return registry.KeyringReport{}, n.noKeyring()
	}
	return n.askMembers(ctx, keyringAsk{}), nil
}

// Rotate does one step of a key's rotation on all members that answer before
// ctx ends. It may be called again. The steps "use" and "remove" begin only if
// every member answers and is ready: otherwise a member that is away now could
// not come back.
func (n *Node) Rotate(ctx context.Context, s registry.KeyringStep, key string) (registry.KeyringReport, error) {
	if !n.keys.HasFile() {
		return registry.KeyringReport{}, n.noKeyring()
	}
	key = strings.TrimSpace(key)
	if err := keyring.CheckStep(s, key); err != nil {
		return registry.KeyringReport{}, err
	}
	name := keyring.Fingerprint([]byte(key))
	if s != registry.KeyringInstall {
		check, cancel := context.WithTimeout(ctx, checkFor)
		now := n.askMembers(check, keyringAsk{})
		cancel()
		if err := ready(now, s, name); err != nil {
			return registry.KeyringReport{}, err
		}
		if !now.Done {
			now.Key = name
			for i := range now.Members {
				m := &now.Members[i]
				if m.Done {
					m.Done, m.Error = false, "not begun: another member did not answer"
				}
			}
			return now, nil
		}
	}
	report := n.askMembers(ctx, keyringAsk{Step: s, Key: key})
	report.Key = name
	n.log.Info("gossip: keyring", "step", string(s), "key", name, "confirmed", report.Done)
	return report, nil
}

// ready returns why the members cannot do a step with the keys that they have
// now.
func ready(now registry.KeyringReport, s registry.KeyringStep, key string) error {
	for _, m := range now.Members {
		switch {
		case !m.Done:
		case s == registry.KeyringUse && !slices.Contains(m.Keys, key):
			return fmt.Errorf("key %s is not installed on %s: install it first", key, m.Name)
		case s == registry.KeyringRemove && len(m.Keys) > 0 && m.Keys[0] == key:
			return fmt.Errorf("key %s is in use on %s: use another first", key, m.Name)
		}
	}
	return nil
}

// A round is one question to all members, with the answers so far.
type round struct {
	pending map[protocol.NodeID]string // the names of those who have not answered
	report  registry.KeyringReport
}

func (r *round) take(a keyringAnswer) {
	name, ok := r.pending[a.from]
	if !ok {
		return // it has already answered, or was not asked
	}
	delete(r.pending, a.from)
	r.report.Members = append(r.report.Members, registry.KeyringMember{Name: name, Keys: a.Keys, Done: a.Error == "", Error: a.Error})
}

// end returns the report. Members that did not answer are in it with an error.
func (r *round) end() registry.KeyringReport {
	for _, name := range r.pending {
		r.report.Members = append(r.report.Members, registry.KeyringMember{Name: name, Keys: []string{}, Error: "no answer"})
	}
	slices.SortFunc(r.report.Members, func(a, b registry.KeyringMember) int { return strings.Compare(a.Name, b.Name) })
	r.report.Done = !slices.ContainsFunc(r.report.Members, func(m registry.KeyringMember) bool { return !m.Done })
	return r.report
}

// keyringAsks has the questions to members for which answers may still come.
type keyringAsks struct {
	mu      sync.Mutex // protects the fields below
	last    uint64     // token
	answers map[uint64]chan keyringAnswer
}

func (all *keyringAsks) begin() (token uint64, answers <-chan keyringAnswer) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.answers == nil {
		all.answers = map[uint64]chan keyringAnswer{}
	}
	all.last++
	c := make(chan keyringAnswer, 256)
	all.answers[all.last] = c
	return all.last, c
}

func (all *keyringAsks) end(token uint64) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.answers, token)
}

// answer passes an answer to the caller that asked, if it still waits.
func (all *keyringAsks) answer(a keyringAnswer) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if answers := all.answers[a.Token]; answers != nil {
		select {
		case answers <- a:
		default: // the queue is full, and the member will be asked again
		}
	}
}

// askMembers asks all members, including this one, until all have answered or
// ctx ends. A member without a stream is asked as soon as it has one.
func (n *Node) askMembers(ctx context.Context, ask keyringAsk) registry.KeyringReport {
	token, answers := n.keyringAsks.begin()
	defer n.keyringAsks.end(token)
	ask.Token = token
	self := n.self()
	r := round{pending: map[protocol.NodeID]string{self: n.opts.Name}}
	for _, m := range n.members.staying() {
		r.pending[m.ID] = m.Name
	}
	own := n.doStep(ask)
	own.from = self
	r.take(own)
	again := time.NewTicker(askAgainEvery)
	defer again.Stop()
	n.sendAsk(ask, r.pending)
	for len(r.pending) > 0 {
		select {
		case a := <-answers:
			r.take(a)
		case <-again.C:
			n.sendAsk(ask, r.pending)
		case <-ctx.Done():
			return r.end()
		case <-n.ctx.Done():
			return r.end()
		}
	}
	return r.end()
}

// sendAsk sends a question to the members in pending. It uses only streams
// whose peers the core has accepted as these members: whoever merely claims to
// be a member must not be told a key.
func (n *Node) sendAsk(ask keyringAsk, pending map[protocol.NodeID]string) {
	to := maps.Clone(pending)
	n.onDriver(func(d *driver) {
		for conn, s := range d.streams {
			id, ready := d.core.Peer(conn)
			if _, asked := to[id]; asked && ready {
				sendKeyring(s, kindKeyring, ask)
			}
		}
	})
}

// sendKeyring sends a question or an answer about keys.
func sendKeyring(s *transport.Stream, kind byte, message any) bool {
	body, err := json.Marshal(message)
	return err == nil && s.Send(append([]byte{kind}, body...))
}

// doStep does a step of a rotation on this node.
func (n *Node) doStep(ask keyringAsk) keyringAnswer {
	a := keyringAnswer{Token: ask.Token}
	var err error
	switch {
	case !n.keys.HasFile():
		err = errNoKeyring
	case ask.Step != "":
		err = n.keys.Step(ask.Step, ask.Key)
	}
	if err != nil {
		a.Error = err.Error()
	}
	a.Keys = n.keys.Fingerprints()
	return a
}

// isKeyring reports whether a frame is handled by receiveKeyring.
func isKeyring(data []byte) bool {
	return len(data) > 0 && (data[0] == kindKeyring || data[0] == kindKeyringAnswer)
}

// receiveKeyring handles a member's question or answer about keys. It ignores
// peers that are not members.
func (d *driver) receiveKeyring(conn protocol.Conn, data []byte) {
	n, s := d.Node, d.streams[conn]
	from, ready := d.core.Peer(conn)
	kind, body := data[0], data[1:]
	if s == nil || !ready || !n.members.stays(from) || len(body) > longestAsk {
		return
	}
	switch kind {
	case kindKeyring:
		var ask keyringAsk
		if json.Unmarshal(body, &ask) != nil {
			return
		}
		n.wg.Go(func() { // in a goroutine, since it writes a file
			if ask.Step != "" {
				n.log.Info("gossip: keyring", "step", string(ask.Step), "key", keyring.Fingerprint([]byte(ask.Key)), "asked_by", s.RemoteAddr())
			}
			sendKeyring(s, kindKeyringAnswer, n.doStep(ask))
		})
	case kindKeyringAnswer:
		var a keyringAnswer
		if json.Unmarshal(body, &a) != nil {
			return
		}
		if a.from = from; a.Token == 0 {
			d.keyComparison.noteKeys(a)
			return
		}
		n.keyringAsks.answer(a)
	}
}
