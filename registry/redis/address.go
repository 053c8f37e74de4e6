package redis

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

// An address is where a server listens.
type address struct {
	network string // tcp or unix
	at      string // host:port, or the path of a socket
	tls     bool
}

// port returns the port of addresses without one.
func (o *Options) port() string {
	if o.Sentinel.Master != "" {
		return "26379"
	}
	return "6379"
}

// addresses returns the addresses of the options, or all mistakes in them.
func (o *Options) addresses() ([]address, error) {
	list := make([]address, 0, len(o.Address))
	var errs []error
	for _, text := range o.Address {
		a, err := parseAddress(text, o.port())
		if err != nil {
			errs = append(errs, fmt.Errorf("address: %w", err))
			continue
		}
		if len(list) > 0 && a.tls != list[0].tls {
			errs = append(errs, errors.New("address: some have rediss:// and some have not; all or none expected"))
		}
		if a.network == "unix" && len(o.Address) > 1 {
			errs = append(errs, fmt.Errorf("address: %q: a socket stands alone, because a cluster has none", text))
		}
		list = append(list, a)
	}
	return list, errors.Join(errs...)
}

// parseAddress reads host:port, a host alone, the path of a socket, or a URL as
// other clients take it. Errors quote no credentials.
func parseAddress(text, port string) (address, error) {
	scheme, rest, isURL := strings.Cut(text, "://")
	if !isURL {
		scheme, rest = "redis", text
	}
	if scheme == "unix" || strings.HasPrefix(rest, "/") {
		return address{network: "unix", at: rest}, nil
	}
	if scheme != "redis" && scheme != "rediss" {
		return address{}, fmt.Errorf("%q: host:port, the path of a socket, redis:// or rediss:// expected", textfile.WithoutLogin(text))
	}
	u, err := url.Parse("redis://" + rest)
	switch {
	case err != nil:
		return address{}, errors.New("not understood; host:port expected, as in 127.0.0.1:6379")
	case u.User != nil:
		return address{}, errors.New("it has a user or a password; these belong in username and password_file")
	case u.Path != "" && u.Path != "/":
		return address{}, fmt.Errorf("%q: host:port expected; the number of a database belongs in database", textfile.WithoutLogin(text))
	case u.Hostname() == "" || strings.ContainsAny(u.Host, " ,"):
		return address{}, fmt.Errorf("%q: host:port expected, as in 127.0.0.1:6379", textfile.WithoutLogin(text))
	}
	if u.Port() != "" {
		if n, err := strconv.ParseUint(u.Port(), 10, 16); err != nil || n == 0 {
			return address{}, fmt.Errorf("%q: a port from 1 to 65535 expected", text)
		}
		port = u.Port()
	}
	return address{network: "tcp", at: net.JoinHostPort(u.Hostname(), port), tls: scheme == "rediss"}, nil
}
