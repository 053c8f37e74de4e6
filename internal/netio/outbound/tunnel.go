package outbound

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/net/http/httpproxy"
	netproxy "golang.org/x/net/proxy"
)

// A Proxy returns the URL of the proxy for a host and port, or nil for none.
type Proxy func(host string) *url.URL

// ProxyOfEnvironment is the setting that stands for HTTPS_PROXY and NO_PROXY.
const ProxyOfEnvironment = "environment"

// proxyPorts has the kinds of proxies, each with its usual port.
var proxyPorts = map[string]string{"http": "80", "https": "443", "socks5": "1080", "socks5h": "1080"}

const loginInURL = "; in a login, write characters such as / and # as %2F and %23"

// ErrNoProxy is the error for an answer in another protocol than the proxy's.
var ErrNoProxy = errors.New("the answer is not that of a proxy")

// A ProxyStatus is the status of HTTP with which a proxy has refused a tunnel.
type ProxyStatus int

func (s ProxyStatus) Error() string { return fmt.Sprintf("status %d", int(s)) }

// ParseProxy reads the URL of a proxy, or the word environment. It returns nil for "". The
// error does not repeat the URL, which may have a password.
func ParseProxy(text string) (Proxy, error) {
	switch text {
	case "":
		return nil, nil
	case ProxyOfEnvironment:
		return environmentProxy()
	}
	u, err := url.Parse(text)
	if err != nil || u.Port() == "" || !isProxy(u) {
		return nil, errors.New("http://HOST:PORT, http://USER:PASSWORD@HOST:PORT or environment expected" + otherProxies + loginInURL)
	}
	rememberLogin(u)
	return func(string) *url.URL { return u }, nil
}

const otherProxies = "; https:// and socks5:// also work"

// environmentProxy takes HTTPS_PROXY for all hosts, because each connection is a tunnel.
func environmentProxy() (Proxy, error) {
	config := httpproxy.FromEnvironment()
	named, err := (&httpproxy.Config{HTTPSProxy: config.HTTPSProxy}).ProxyFunc()(&url.URL{Scheme: "https", Host: "any.example"})
	switch {
	case config.HTTPSProxy == "":
		return nil, nil
	case err != nil || named == nil || !isProxy(named):
		return nil, errors.New("HTTPS_PROXY: http://HOST:PORT or http://USER:PASSWORD@HOST:PORT expected" + otherProxies + loginInURL)
	}
	rememberLogin(named)
	choose := config.ProxyFunc()
	return func(host string) *url.URL {
		u, _ := choose(&url.URL{Scheme: "https", Host: host}) // only HTTP_PROXY can cause an error
		return u
	}, nil
}

func isProxy(u *url.URL) bool {
	bare := strings.TrimPrefix(u.Path, "/")+u.RawQuery+u.Fragment == ""
	return proxyPorts[u.Scheme] != "" && u.Hostname() != "" && bare
}

func rememberLogin(proxy *url.URL) {
	if password, ok := proxy.User.Password(); ok {
		remember(password, basicLogin(proxy.User))
	}
}

func basicLogin(user *url.Userinfo) string {
	password, _ := user.Password()
	return base64.StdEncoding.EncodeToString([]byte(user.Username() + ":" + password))
}

// tunnel connects to a host through the proxy. It resolves the host itself, and gives
// the proxy an address that was admitted. A name could lead the proxy anywhere.
func (o TransportOptions) tunnel(ctx context.Context, d *net.Dialer, proxy *url.URL, host string) (net.Conn, error) {
	name, port, err := net.SplitHostPort(host)
	if err != nil {
		return nil, err
	}
	resolving, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	addrs, err := o.Names.Lookup(resolving, o.Resolver, name)
	if err != nil {
		return nil, err
	}
	var first error
	for _, addr := range addrs {
		address := net.JoinHostPort(addr.Unmap().WithZone("").String(), port)
		if err := o.Admit(host, address); err != nil {
			first = cmp.Or(first, err)
			continue
		}
		conn, err := d.DialContext(ctx, "tcp", ProxyAddress(proxy))
		if err != nil {
			return nil, fmt.Errorf("proxy: %w", err)
		}
		asking, cancel := context.WithTimeout(ctx, connectTimeout)
		conn, err = Tunnel(asking, conn, proxy, address)
		if cancel(); err == nil {
			return o.Names.Track(conn, name, addr), nil
		}
		first = cmp.Or(first, fmt.Errorf("proxy %s: CONNECT %s: %w", proxy.Host, address, err))
	}
	return nil, first
}

// ProxyAddress returns the host and port of a proxy.
func ProxyAddress(proxy *url.URL) string {
	return net.JoinHostPort(proxy.Hostname(), cmp.Or(proxy.Port(), proxyPorts[proxy.Scheme]))
}

// Tunnel asks the proxy at the other end of raw for a tunnel to an address, whose host the proxy
// resolves. If that fails, it closes raw. Errors do not quote the proxy, which may repeat the login.
func Tunnel(ctx context.Context, raw net.Conn, proxy *url.URL, address string) (conn net.Conn, err error) {
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	switch conn = raw; proxy.Scheme {
	case "http":
		err = connect(conn, proxy.User, address)
	case "https":
		conn = tls.Client(raw, &tls.Config{MinVersion: tls.VersionTLS12, ServerName: proxy.Hostname()})
		err = connect(conn, proxy.User, address)
	default:
		err = connectSOCKS(conn, proxy.User, address)
	}
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		_ = raw.Close()
		return nil, err
	}
	return conn, nil
}

func connect(conn net.Conn, user *url.Userinfo, address string) error {
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: address}, Host: address, Header: http.Header{"User-Agent": {"edgecache"}}}
	if user != nil {
		request.Header.Set("Proxy-Authorization", "Basic "+basicLogin(user))
	}
	if err := request.Write(conn); err != nil {
		return err
	}
	// In HTTP and TLS the client speaks first, so the reader takes nothing of the tunnel.
	// The answer's body is the tunnel, and must not be closed.
	reader := bufio.NewReader(io.LimitReader(conn, maxHeaderBytes))
	if first, err := reader.Peek(1); err != nil {
		return err
	} else if first[0] != 'H' { // the end of a line may never come
		return ErrNoProxy
	}
	answer, err := http.ReadResponse(reader, request)
	switch {
	case err != nil:
		return ErrNoProxy
	case answer.StatusCode/100 != 2:
		return ProxyStatus(answer.StatusCode)
	}
	return nil
}

func connectSOCKS(conn net.Conn, user *url.Userinfo, address string) error {
	var login *netproxy.Auth
	if user != nil {
		login = &netproxy.Auth{User: user.Username()}
		login.Password, _ = user.Password()
	}
	socks, err := netproxy.SOCKS5("tcp", conn.RemoteAddr().String(), login, dialed{conn})
	if err == nil {
		_, err = socks.Dial("tcp", address)
	}
	return err
}

// dialed gives package proxy a connection that is open already.
type dialed struct{ conn net.Conn }

func (d dialed) Dial(_, _ string) (net.Conn, error) { return d.conn, nil }
