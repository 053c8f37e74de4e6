package nats

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry/fetch"
)

const (
	dialTimeout = 2 * time.Second
	pingEvery   = 5 * time.Second // a server that misses two pings is taken for gone
)

// A connection leads to one server. It is not mended when it breaks, because
// then everything has to be looked at again: the stream may be another one.
type connection struct {
	*nats.Conn
	socket net.Conn
	ctx    context.Context // ends with the connection, and says why
	cancel context.CancelCauseFunc
	denied atomic.Pointer[error] // what the server last refused; it does not answer such requests
}

// connect connects to the first server that answers.
func (o *Options) connect(ctx context.Context, secure certs.Client, names *outbound.Names) (*connection, error) {
	c := &connection{}
	c.ctx, c.cancel = context.WithCancelCause(ctx)
	dialer := &dialer{ctx: c.ctx, names: names}
	options := []nats.Option{
		nats.Name("edgecache"), nats.SetCustomDialer(dialer), nats.SkipHostLookup(), nats.Timeout(dialTimeout),
		nats.NoReconnect(), nats.DontRandomize(), nats.PingInterval(pingEvery),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
			if errors.Is(err, nats.ErrPermissionViolation) {
				c.denied.Store(&err)
			}
		}),
		nats.ClosedHandler(func(nc *nats.Conn) {
			err := nc.LastError()
			if err == nil {
				err = errors.New("the connection was closed")
			}
			c.cancel(err)
		}),
	}
	login, err := o.login(secure)
	if err == nil {
		c.Conn, err = nats.Connect(strings.Join(o.servers(), ","), append(options, login...)...)
	}
	if errors.Is(err, nats.ErrNoServers) && dialer.err != nil {
		err = dialer.err
	}
	if err != nil {
		c.cancel(err)
		shown := o.servers()
		for i := range shown {
			shown[i] = textfile.WithoutLogin(shown[i])
		}
		return nil, fmt.Errorf("%s: %w", strings.Join(shown, ", "), err)
	}
	c.socket = dialer.conn
	return c, nil
}

// login returns the options that prove who edgecache is, and who the server is.
func (o *Options) login(secure certs.Client) (list []nats.Option, err error) {
	password, err := o.password().Get()
	if err != nil {
		return nil, err
	}
	token, err := o.token().Get()
	if err != nil {
		return nil, err
	}
	switch {
	case o.Username != "":
		list = append(list, nats.UserInfo(o.Username, password))
	case token != "":
		list = append(list, nats.Token(token))
	case o.CredentialsFile != "":
		text, err := textfile.ReadSecretBytes(o.CredentialsFile)
		if err != nil {
			return nil, fmt.Errorf("credentials_file: %w", err)
		}
		list = append(list, nats.UserCredentialBytes(text))
	case o.NKeyFile != "":
		pair, err := readSeed("nkey_file", o.NKeyFile)
		if err != nil {
			return nil, err
		}
		public, _ := pair.PublicKey() // the seed has been checked
		list = append(list, nats.Nkey(public, pair.Sign))
	}
	if o.TLS == (fetch.TLS{}) {
		return list, nil // the client encrypts all the same if the server or the address asks for it
	}
	return append(list, nats.Secure(secure.Config())), nil
}

// close ends the connection.
func (c *connection) close() {
	c.Close()
	c.cancel(nil)
}

// explain returns why a request failed. The client itself only knows that there
// was no answer.
func (c *connection) explain(what string, err error) error {
	if denied := c.denied.Load(); denied != nil {
		return fmt.Errorf("%s: %w", what, *denied)
	}
	if c.ctx.Err() != nil {
		err = context.Cause(c.ctx)
	}
	return fmt.Errorf("%s: %w", what, err)
}

// refusals are the errors with which a server refuses a login, or a right.
var refusals = []error{nats.ErrAuthorization, nats.ErrAuthExpired, nats.ErrAuthRevoked, nats.ErrAccountAuthExpired, nats.ErrPermissionViolation}

// withCause marks an error with the cause that only this package can read from it.
func withCause(err error) error {
	if slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) }) {
		return fault.Mark(fault.Credential, err)
	}
	return err
}

// A dialer makes connections until its context ends, and keeps the result of the last attempt.
type dialer struct {
	ctx   context.Context
	names *outbound.Names
	conn  net.Conn
	err   error
}

func (d *dialer) Dial(network, address string) (net.Conn, error) {
	d.conn, d.err = d.dialEach(network, address)
	return d.conn, d.err
}

// dialEach gives each address of a host the whole timeout, which is too short to be shared.
func (d *dialer) dialEach(network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	addrs, err := d.names.Lookup(d.ctx, nil, host)
	for _, addr := range addrs {
		var conn net.Conn
		within := net.Dialer{Timeout: dialTimeout}
		if conn, err = within.DialContext(d.ctx, network, net.JoinHostPort(addr.String(), port)); err == nil {
			return d.names.Track(conn, host, addr), nil
		}
	}
	return nil, err
}
