package cli

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"time"
)

// Scheme returns the scheme for an address that has none. It is https if --ca
// is set, or if there is a token and the node is on another machine. So a token
// never leaves this machine unencrypted by accident.
func (g *Globals) Scheme(address string) string {
	if g.CA != "" || g.Token != "" && !IsThisMachine("http://"+address) {
		return "https"
	}
	return "http"
}

// TellsToken reports whether others could read the token on its way to the
// node. The commands only warn of that, and send it all the same. Some scripts
// name nodes whose admin port is unencrypted on purpose, in a network that is
// trusted or encrypted by other means.
func (g *Globals) TellsToken(address string) bool {
	return g.Token != "" && strings.HasPrefix(address, "http://") && !IsThisMachine(address)
}

// IsThisMachine reports whether a URL leads to this machine. It does not look
// up names.
func IsThisMachine(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}
	host := strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	ip, err := netip.ParseAddr(host)
	return host == "" || host == "localhost" || err == nil && (ip.Unmap().IsLoopback() || ip.IsUnspecified())
}

// tlsLimit is how long greetTLS waits for an answer.
const tlsLimit = 2 * time.Second

// speaksTLS reports whether the port of a URL answers a TLS handshake.
func speaksTLS(address string) bool {
	err := greetTLS(address)
	_, refused := errors.AsType[tls.AlertError](err) // the server speaks TLS, but refuses the handshake, for example because it wants a certificate
	return err == nil || refused
}

// greetTLS offers HTTP in a TLS handshake with the port of a URL. It sends
// nothing afterwards, so it does not matter whose certificate the port has.
func greetTLS(address string) error {
	u, err := url.Parse(address)
	if err != nil {
		return err
	}
	host := u.Host
	if u.Port() == "" {
		host = net.JoinHostPort(u.Hostname(), "80")
	}
	ctx, cancel := context.WithTimeout(context.Background(), tlsLimit)
	defer cancel()
	dialer := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"http/1.1"}}}
	conn, err := dialer.DialContext(ctx, "tcp", host)
	if err == nil {
		conn.Close()
	}
	return err
}
