package link

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

const (
	stagger     = 300 * time.Millisecond // the head start of each address
	secondBest  = time.Second            // how long a parent that is not good waits for a better one
	mostReasons = 3
)

// An offer is a connection that the parent has welcomed, and that has no stream yet.
type offer struct {
	process process
	target  target
	socket  *socket
	conn    *tls.Conn
	token   string
	welcome welcome
	rights  Rights
}

// An outcome is the end of a step in a search. It has one of its fields.
type outcome struct {
	found []target
	offer *offer
	err   error
}

// A search tries targets in random order, each a little after the one before, so that
// neither a parent nor a name server that hangs holds up the others.
type search struct {
	leaf     *Leaf
	options  ParentOptions
	last     string // the address that comes last
	onlyGood bool   // and last is left out

	queue    []target
	known    int // addresses
	running  int
	outcomes chan outcome
	best     *offer
	reasons  []string
}

// search returns a parent, a good one if there is any.
func (l *Leaf) search(ctx context.Context, last string, onlyGood bool) (*offer, error) {
	l.mu.Lock()
	s := &search{leaf: l, options: l.options, last: last, onlyGood: onlyGood, outcomes: make(chan outcome)}
	l.mu.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	for _, name := range s.options.Address {
		for _, find := range s.options.ways(WithPort(name)) {
			s.start(func() outcome { return find(ctx) })
		}
	}
	s.run(ctx)
	cancel()
	for ; s.running > 0; s.running-- {
		if o := (<-s.outcomes).offer; o != nil {
			o.socket.Close()
		}
	}
	l.targets.Store(int64(max(s.known, len(s.options.Address))))
	if s.best != nil {
		return s.best, nil
	}
	slices.Sort(s.reasons)
	if more := len(s.reasons) - mostReasons; more > 0 {
		s.reasons = append(s.reasons[:mostReasons], fmt.Sprintf("and %d more", more))
	}
	return nil, errors.New(strings.Join(s.reasons, "; "))
}

func (s *search) start(step func() outcome) {
	s.running++
	go func() { s.outcomes <- step() }()
}

func (s *search) run(ctx context.Context) {
	// Names get a moment to resolve, so that the fastest does not get all leaves.
	next := time.NewTimer(stagger)
	defer next.Stop()
	var enough <-chan time.Time
	for s.running > 0 || len(s.queue) > 0 {
		if s.running == 0 {
			next.Reset(0)
		}
		select {
		case <-next.C:
			next.Reset(stagger)
			s.dialNext(ctx)
		case o := <-s.outcomes:
			if s.take(o); s.best != nil && s.best.welcome.Place.Good {
				return
			}
			if s.best != nil && enough == nil {
				enough = time.After(secondBest)
			}
		case <-enough:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (s *search) dialNext(ctx context.Context) {
	if len(s.queue) == 0 {
		return
	}
	rand.Shuffle(len(s.queue), func(i, j int) { s.queue[i], s.queue[j] = s.queue[j], s.queue[i] })
	slices.SortStableFunc(s.queue, func(a, b target) int { return a.rank(s.last) - b.rank(s.last) })
	t := s.queue[0]
	s.queue = s.queue[1:]
	if s.onlyGood && t.address == s.last {
		return
	}
	s.start(func() outcome {
		o, err := s.leaf.dial(ctx, s.options, t)
		if err != nil {
			return outcome{err: t.blame(err)}
		}
		return outcome{offer: o}
	})
}

func (s *search) take(o outcome) {
	s.running--
	s.queue, s.known = append(s.queue, o.found...), s.known+len(o.found)
	if o.err != nil {
		s.reasons = append(s.reasons, o.err.Error())
	}
	if o.offer != nil && (o.offer.welcome.Place.Good || s.best == nil && !s.onlyGood) {
		s.best, o.offer = o.offer, s.best
	}
	if o.offer != nil {
		o.offer.socket.Close()
	}
}

// tlsConfig reads the authorities for one handshake.
func (o ParentOptions) tlsConfig(t target) (*tls.Config, error) {
	pool, err := o.authorities()
	if err != nil {
		return nil, fmt.Errorf("parent.%w", err)
	}
	local := t.isLocal() && o.CA == "" && o.ServerName == ""
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{Protocol}, RootCAs: pool,
		ServerName: cmp.Or(o.ServerName, t.host()), InsecureSkipVerify: o.Insecure || local,
	}, nil
}

// dial greets the parent at one address.
func (l *Leaf) dial(ctx context.Context, options ParentOptions, t target) (_ *offer, err error) {
	o := &offer{target: t}
	if o.token, err = options.token(); err != nil {
		return nil, fmt.Errorf("parent.%w", err)
	}
	config, err := options.tlsConfig(t)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	raw, err := t.connect(ctx)
	if err != nil {
		return nil, err
	}
	o.socket = &socket{Conn: raw}
	config.NextProtos = append(config.NextProtos, namedProtocol+plain(l.setup.Name, maxName))
	o.conn, o.process = tls.Client(o.socket, config), l.process()
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	if err = o.greet(l.setup.Self); !stop() {
		err = ctx.Err()
	}
	if err != nil {
		err = explain(err, t)
	} else {
		err = l.consider(o)
	}
	if err != nil {
		raw.Close()
		return nil, err
	}
	return o, nil
}

// greet sends the token only to a parent whose certificate and protocol are right.
func (o *offer) greet(self Self) error {
	if err := o.conn.Handshake(); err != nil {
		return err
	}
	if o.conn.ConnectionState().NegotiatedProtocol != Protocol {
		return errProtocol
	}
	if err := writeGreeting(o.conn, hello{Name: self.Name, Version: self.Version, Zone: self.Zone, Token: o.token, Minor: Minor, Process: o.process}); err != nil {
		return err
	}
	return readGreeting(o.conn, maxGreeting, &o.welcome)
}

// consider returns why a welcome will not do.
func (l *Leaf) consider(o *offer) (err error) {
	w := &o.welcome
	w.Name, w.Version, w.Place = plain(w.Name, maxName), plain(w.Version, maxName), w.Place.cleaned()
	if len(w.Place.Cluster) == 0 && len(w.Place.Chain) > 0 {
		// Leaves that all wait for each other find their ring by passing this on.
		l.mu.Lock()
		l.waitsFor = w.Place.Chain[slices.Index(w.Place.Chain, l.self)+1:]
		l.mu.Unlock()
	}
	if err := l.judge(w.Place); err != nil {
		return err
	}
	if w.Refused != "" || len(w.Place.Cluster) == 0 {
		return fmt.Errorf("it refuses this leaf: %s", plain(w.Refused, maxReason))
	}
	o.rights, err = w.Rights.parse()
	return err
}
