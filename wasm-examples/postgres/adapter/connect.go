package main

import (
	"context"
	"errors"
	"io"
	"net"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	edgecache "github.com/edgecache/edgecache/pdk/go/adapter"
	"github.com/edgecache/edgecache/pdk/go/adapter/socket"
)

// open logs in. notified may be nil.
func open(ctx context.Context, notified pgconn.NotificationHandler) (*table, error) {
	password, err := edgecache.Secret("password")
	if err != nil && !errors.Is(err, edgecache.ErrNoSecret) { // a client certificate needs none
		return nil, err
	}
	// The host resolves the name and does TLS, so pgx must do neither.
	c, err := pgconn.ParseConfig("host=registry sslmode=disable client_encoding=UTF8 application_name=edgecache")
	if err != nil {
		return nil, err
	}
	c.LookupFunc = func(_ context.Context, host string) ([]string, error) { return []string{host}, nil }
	c.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) }
	c.Database, c.User, c.Password, c.OnNotification = config.database, config.user, password, notified
	conn, err := pgconn.ConnectConfig(ctx, c)
	if err != nil {
		return nil, outage(cause(err))
	}
	return &table{conn}, nil
}

func dial(ctx context.Context) (net.Conn, error) {
	conn, err := socket.DialContext(ctx, config.network, config.address)
	if err != nil || config.plaintext {
		return conn, err
	}
	if err := startTLS(ctx, conn); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

func startTLS(ctx context.Context, conn net.Conn) error {
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	request, err := (&pgproto3.SSLRequest{}).Encode(nil)
	if err != nil {
		return err
	}
	if _, err := conn.Write(request); err != nil {
		return err
	}
	var answer [1]byte
	if _, err := io.ReadFull(conn, answer[:]); err != nil {
		return err
	}
	if answer[0] != 'S' {
		return errors.New("the server offers no TLS: turn it on there, or set plaintext: true")
	}
	return socket.StartTLS(ctx, conn)
}

// cause leaves out what pgx says of the made-up host.
func cause(err error) error {
	for {
		inner := errors.Unwrap(err)
		if all, ok := err.(interface{ Unwrap() []error }); ok {
			inner = all.Unwrap()[0]
		}
		if _, ofSocket := err.(*net.OpError); ofSocket || inner == nil {
			return err
		}
		err = inner
	}
}

// outage returns an error of the whole registry. No query fails because of one name.
func outage(err error) error {
	if err == nil {
		return nil
	}
	code := edgecache.ErrUnavailable
	if said, ok := errors.AsType[*pgconn.PgError](err); ok {
		switch said.Code {
		case "28000", "28P01", "42501": // no such role, a wrong password, a missing privilege
			code = edgecache.ErrDenied
		case "53300": // too many connections
			code = edgecache.ErrRateLimited
		}
	}
	errors.As(err, &code)
	return edgecache.Failed(code, "PostgreSQL at %s: %v", config.address, err)
}
