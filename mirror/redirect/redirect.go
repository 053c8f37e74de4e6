// Package redirect is the port without TLS of the mirrors that have domains. It sends clients to
// HTTPS, and answers the challenges of a certificate authority. Only a PURGE reaches a mirror through it.
package redirect

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/netio/access"
)

const (
	challengePath = "/.well-known/acme-challenge/"
	answerLimit   = 30 * time.Second
)

// A Site is where the requests for one domain go.
type Site struct {
	Port           string // of HTTPS
	HasCertificate func() bool
	Mirror         Mirror
}

// A Responder returns the response for the token of a challenge, or "".
type Responder func(ctx context.Context, token string) string

// A Port answers on one listener.
type Port struct {
	listener net.Listener
	server   *http.Server
	respond  Responder
	sites    atomic.Pointer[map[string]Site] // by domain
	running  sync.WaitGroup
}

// NewPort returns a port that owns a listener, and does nothing until [Port.Serve] is called.
func NewPort(l net.Listener, d access.Control, respond Responder, log *slog.Logger) *Port {
	p, limits := &Port{respond: respond}, d.Limits()
	p.server = &http.Server{
		Handler: http.HandlerFunc(p.answer), ReadTimeout: limits.Read, WriteTimeout: answerLimit, MaxHeaderBytes: limits.MirrorHeader,
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelWarn),
	}
	p.listener = limits.Stalls.Listen(d.Limit(l), p.server)
	p.server.SetKeepAlivesEnabled(false) // the client's next request goes to another port
	return p
}

// Serve answers for these domains from now on, in the background.
func (p *Port) Serve(sites map[string]Site) {
	if p.sites.Swap(&sites) == nil {
		p.running.Go(func() { _ = p.server.Serve(p.listener) }) // it ends with the listener
	}
}

// Addr returns the address of the listener.
func (p *Port) Addr() string { return p.listener.Addr().String() }

// Close stops listening, and ends all connections.
func (p *Port) Close() {
	_ = p.server.Close()   // its only error is the listener's
	_ = p.listener.Close() // Serve may not have been called
	p.running.Wait()
}

func (p *Port) answer(w http.ResponseWriter, r *http.Request) {
	// The member that orders may have a domain that this one gets only with its next reload, so Host does not count.
	if token, ok := strings.CutPrefix(r.URL.Path, challengePath); ok {
		if response := p.respond(r.Context(), token); response != "" {
			w.Header().Set("Content-Type", "text/plain")
			_, _ = io.WriteString(w, response) // the client may be gone
			return
		}
	}
	host := url.URL{Host: r.Host}
	name, target := strings.TrimSuffix(strings.ToLower(host.Hostname()), "."), r.URL.RequestURI()
	site, known := (*p.sites.Load())[name]
	switch {
	case !known:
		p.noteStray(r)
		refuse(w, http.StatusMisdirectedRequest, "Host %.100q is no domain of this port; add it to the domains of a mirror", r.Host)
	case r.Method == http.MethodConnect, !strings.HasPrefix(target, "/"): // it would go on with the host of Location
		p.noteStray(r)
		refuse(w, http.StatusBadRequest, "a path expected")
	case isApplicationsPurge(r):
		handOver(w, r, site.Mirror)
	case !site.HasCertificate():
		showErrorPage(w, name+" has no certificate yet; edgecache status says why")
	default:
		w.Header().Set("Location", "https://"+name+p.securePort(site, host.Port())+target)
		w.WriteHeader(statusFor(r.Method))
	}
}

// securePort returns what follows the host in a site's URLs. If the client has dialed another port than
// this one, a load balancer or a container's runtime maps the ports, and presumably maps 443 too.
func (p *Port) securePort(site Site, dialed string) string {
	_, own, _ := net.SplitHostPort(p.Addr()) // a listener has one
	if site.Port == "443" || cmp.Or(dialed, "80") != own {
		return ""
	}
	return ":" + site.Port
}

// statusFor chooses the status that all clients know, unless they would repeat the request as GET after it.
func statusFor(method string) int {
	if method == http.MethodGet || method == http.MethodHead {
		return http.StatusMovedPermanently
	}
	return http.StatusPermanentRedirect
}

func refuse(w http.ResponseWriter, status int, format string, args ...any) {
	http.Error(w, "edgecache: "+fmt.Sprintf(format, args...), status)
}
