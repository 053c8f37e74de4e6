package link

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/edgecache/edgecache/internal/model/releases"
	"github.com/edgecache/edgecache/internal/netio/certs"
)

// greetingTrips is how many round trips it takes until a leaf has the welcome: for TCP, TLS and the hello.
const greetingTrips = 3

// An offer is a connection that the parent has welcomed.
type offer struct {
	options ParentOptions // with which it was dialled
	process process
	target  target
	socket  *socket
	conn    *tls.Conn
	token   string
	scouts  bool
	welcome welcome
	rights  Rights
	trip    time.Duration // from the hello to the welcome

	client *grpc.ClientConn // nil: there is no stream yet
	stream grpc.ClientStream
}

func (o *offer) isGood() bool { return o.welcome.Place.Good }

// open opens the stream, unless it is open.
func (o *offer) open() (err error) {
	if o.client != nil {
		return nil
	}
	defer time.AfterFunc(stepTimeout, func() { o.socket.Close() }).Stop()
	if _, err := o.conn.Write([]byte{0}); err != nil {
		return explain(err, o.target)
	}
	if o.client, o.stream, err = openStream(o.conn); err != nil {
		return errors.New("it broke off the connection")
	}
	return nil
}

func (o *offer) close() {
	if o.client != nil {
		o.client.Close()
	}
	o.socket.Close()
}

// tlsConfig returns the settings for one handshake.
func (l *Leaf) tlsConfig(o ParentOptions, t target) (*tls.Config, error) {
	authorities, err := l.authorities(o)
	if err != nil {
		return nil, fmt.Errorf("parent.%w", err)
	}
	local := t.isLocal() && o.CA == "" && o.ServerName == ""
	config := certs.Client{Authorities: authorities, ServerName: cmp.Or(o.ServerName, t.host()), Insecure: o.Insecure || local}.Config()
	config.MinVersion, config.NextProtos = tls.VersionTLS13, []string{Protocol}
	return config, nil
}

// authorities follows the file that the options name, which a reload may change.
func (l *Leaf) authorities(o ParentOptions) (*certs.Renewable[*x509.CertPool], error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.trustedFile != o.CA {
		trusted, err := o.authorities(l.setup.Logger)
		if err != nil {
			return nil, err
		}
		l.trusted, l.trustedFile = trusted, o.CA
	}
	return l.trusted, nil
}

// dial greets the parent at one address.
func (l *Leaf) dial(ctx context.Context, options ParentOptions, t target, scouts bool) (_ *offer, err error) {
	o := &offer{options: options, target: t, scouts: scouts}
	if o.token, err = options.token(); err != nil {
		return nil, fmt.Errorf("parent.%w", err)
	}
	config, err := l.tlsConfig(options, t)
	if err != nil {
		return nil, err
	}
	raw, err := t.connect(ctx, l.dialTCP, &l.names)
	if err != nil {
		return nil, err
	}
	o.socket = &socket{Conn: raw}
	named := namedProtocol
	if _, doubted := l.distrusted.Load(t.name); doubted {
		named += plain(l.setup.Name, maxName)
	}
	config.NextProtos = append(config.NextProtos, named)
	o.conn, o.process = tls.Client(o.socket, config), l.process()
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	if err = o.greet(l.setup.Self, &l.successors); !stop() {
		err = ctx.Err()
	}
	if _, unverified := errors.AsType[*tls.CertificateVerificationError](err); unverified {
		l.distrusted.Store(t.name, true)
	}
	if err != nil {
		err = explain(err, t)
	} else {
		l.distrusted.Delete(t.name)
		err = l.consider(o)
	}
	if err != nil {
		raw.Close()
		return nil, err
	}
	return o, nil
}

// greet sends the token only to a parent whose certificate and protocol are right.
func (o *offer) greet(self Self, kept *successors) error {
	defer o.conn.SetDeadline(time.Time{})
	_ = o.conn.SetDeadline(time.Now().Add(stepTimeout)) // it fails only if the connection is closed, and then so does the rest
	if err := o.conn.Handshake(); err != nil {
		return err
	}
	if o.conn.ConnectionState().NegotiatedProtocol != Protocol {
		return errProtocol
	}
	sent := time.Now()
	defer func() { o.trip = time.Since(sent) }()
	_ = o.conn.SetDeadline(sent.Add(stepTimeout))
	if err := writeGreeting(o.conn, kept.addTo(hello{Name: self.Name, Version: self.Version, Zone: self.Zone, Token: o.token, Minor: Minor, Process: o.process, Scouts: o.scouts})); err != nil {
		return err
	}
	return readGreeting(o.conn, maxGreeting, &o.welcome)
}

// consider returns why a welcome will not do.
func (l *Leaf) consider(o *offer) (err error) {
	w := &o.welcome
	if w.Refused == "" && w.Minor < oldestMinor { // a stranger is refused without a version
		return errOldParent
	}
	w.Name, w.Version, w.Place = plain(w.Name, maxName), releases.Number(plain(w.Version, maxName)), w.Place.cleaned()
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
