package cli

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"syscall"

	"github.com/edgecache/edgecache/client"
)

// NeedsAdminPort is the advice for an answer that no admin port would give.
const NeedsAdminPort = "--address must be the node's admin.listen, by default " + defaultHost

func NotAdminPort(address, because string) error {
	return fmt.Errorf("%s is not a node's admin port: %s; %s", address, because, NeedsAdminPort)
}

// WrongPort returns an error in plain words if err shows that an address is no admin port, and otherwise nil.
func WrongPort(address string, err error) error {
	if p, ok := errors.AsType[*client.Problem](err); ok {
		return wrongAnswer(address, p)
	}
	switch _, ofConnection := errors.AsType[*url.Error](err); {
	case strings.HasSuffix(err.Error(), "(is it an edgecache node?)"):
		return NotAdminPort(address, "its answer is that of a mirror or of another server")
	case !ofConnection: // the text may quote what a registry has done to the node
	case strings.Contains(err.Error(), "malformed HTTP"):
		return NotAdminPort(address, "it does not speak HTTP")
	case errors.As(err, new(tls.RecordHeaderError)):
		return NotAdminPort(address, "like the port for gossip, it speaks neither TLS nor HTTP")
	case refusesHTTP(err), hangsUpOnPlainHTTP(address, err) && refusesHTTP(greetTLS(address)):
		return NotAdminPort(address, "it speaks TLS but not HTTP, as the port for members and leaves does")
	}
	return nil
}

// wrongPlainPort is wrongPort for a port that has answered a TLS handshake in HTTP. It asks
// that port without TLS, and therefore without a token.
func wrongPlainPort(address, host string) error {
	c, err := client.New(client.Options{Address: "http://" + host, Timeout: tlsLimit})
	if err != nil {
		return nil
	}
	defer c.Close()
	if _, err = c.Status(context.Background()); err == nil {
		return nil
	}
	return WrongPort(address, err)
}

func wrongAnswer(address string, p *client.Problem) error {
	status := strings.TrimSpace(fmt.Sprint(p.Status, " ", http.StatusText(p.Status)))
	switch {
	case p.Kind() == "no-such-route" && strings.Contains(p.Detail, "on the admin port"):
		return NotAdminPort(address, "it is the data port")
	case strings.HasPrefix(p.Type, client.ProblemPrefix):
		return nil
	case p.Status >= http.StatusBadGateway:
		return fmt.Errorf("%s is not a node's admin port, or a proxy does not reach the node: it answers %s; %s", address, status, NeedsAdminPort)
	}
	return NotAdminPort(address, "it answers "+status+", so it may be a mirror, the data port or another server")
}

// refusesHTTP reports whether a server has ended a TLS handshake because it speaks another protocol.
func refusesHTTP(err error) bool {
	return err != nil && strings.Contains(err.Error(), "no application protocol") // alerts have no values to compare with
}

// hangsUpOnPlainHTTP reports whether a port has closed the connection as one with TLS does.
func hangsUpOnPlainHTTP(address string, err error) bool {
	return strings.HasPrefix(address, "http://") && (errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET))
}
