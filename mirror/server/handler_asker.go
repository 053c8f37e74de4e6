package server

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// An asker is a request for which a handler fetches. Unless it is detached, its strings alias a connection's buffers.
type asker struct {
	server  *Server
	setup   *setup
	handler *web.Named
	above   []running
	fetches *atomic.Int32 // of the client's request; nil unless it or an asker above is detached

	guest          access.Guest
	token          string // the one that the client has shown to the node
	method, target string
	fields         mirror.Fields
	set            []setField // by the handlers above
	mode           web.Mode   // that they have given to this request
	scheme, host   string
	route          route    // as the port has chosen it
	prefix         string   // that of route, after a proxy's
	purges         []string // the tags that a handler above has given to this request, if it is a write
	gzip, hasBody  bool
	handshake      bool // of a WebSocket
	trial          bool // see [web.Sample]
	passesRange    bool // its fetches inherit the range, see [errNeedsRange]

	purgedAt registry.Position // of the mirror, as [chain.recall] has found it; so a call that a purge overtakes leaves no result
}

// newAsker also prepares the links in the head of the answer.
func (ch *chain) newAsker(s *Server, guest access.Guest, token string, at endpoint) (*asker, error) {
	r := &ch.request
	handshake := r.opensWebSocket()
	if r.dropHopByHop(); handshake {
		r.askForWebSocket()
	}
	if ch.room == nil {
		ch.room = new(room)
	}
	if ch.set = ch.appendSet(ch.set[:0]); ch.handler.Worker {
		ch.vouchForWorker(guest.ClientIP(), guest.FromTrustedProxy())
	}
	a := &ch.room.asker
	*a = asker{server: s, setup: ch.setup, handler: ch.handler, above: ch.above(), guest: guest, token: token,
		method: r.method, target: r.target, fields: r.fields, set: ch.set, mode: ch.inner.mode(), route: ch.route, gzip: r.fields.AcceptsGzip(), hasBody: r.length != 0,
		handshake: handshake}
	if a.method == http.MethodHead {
		a.method = http.MethodGet
	}
	if ch.inner != nil {
		a.token, a.fetches, a.purges = ch.inner.asker.token, ch.inner.asker.fetches, ch.inner.caching().purges
	}
	if a.scheme, a.host = at.schemeAndHost(); !isPlainHost(a.host) {
		return nil, noHost()
	}
	err := ch.links.addProxyPrefix(guest, false)
	a.prefix, ch.route.secondHost = ch.route.prefix, ch.setup.hosts.Serve(r.target)
	if ch.setup.replacesLinks { // the result may have the headers of any path
		ch.links.base = a.scheme + a.host + a.prefix
	}
	return a, err
}

// detached returns a copy that may outlast the request of a connection.
func (a *asker) detached() *asker {
	d := *a
	for _, s := range []*string{&d.token, &d.method, &d.target, &d.host, &d.prefix, &d.route.namespace} {
		*s = strings.Clone(*s)
	}
	d.guest, d.fields, d.set = a.guest.Fork(a.server.control, nil, nil), a.fields.Clone(), slices.Clone(a.set)
	if d.fetches == nil {
		d.fetches = new(atomic.Int32)
	}
	return &d
}

// shownHost returns the host of the URL that the handler gets. Clients choose Host, so that must
// not pass for the name of another mirror, or for its origin.
func (a *asker) shownHost() string {
	if name, _, _ := strings.Cut(a.host, ":"); a.granted(name) != "" || a.posesAsGranted() {
		return a.server.name
	}
	return a.host
}

// granted returns the mirror in `allow` that a host names, or "".
func (a *asker) granted(host string) string {
	if i := slices.IndexFunc(a.handler.Allow, func(name string) bool { return sameName(name, host) }); i >= 0 {
		return a.handler.Allow[i]
	}
	return ""
}

// values returns the lines of a header as [web.Call.Header] does.
func (a *asker) values(name string) []string {
	switch name {
	case web.HeaderClient:
		return []string{a.guest.ClientIP().String()}
	case web.HeaderToken:
		if token := a.guest.ClientToken(); token != "" {
			return []string{token}
		}
		return nil
	}
	return a.fields.Values(name)
}

func isOfNode(name string) bool { return name == web.HeaderClient || name == web.HeaderToken }

// An order is a fetch of a handler, apart from its body. It says nothing of the client, so it can be
// made again for another one. Nobody changes it.
type order struct {
	mirror, method, target string

	inherits bool
	edits
	id key

	caching
	bound  *bound  // nil unless it reads a registry that is no mirror
	cached *cached // nil unless it uses the Cache API
}

// orderOf checks a fetch, whose headers make these edits.
func (a *asker) orderOf(r *web.Request, e edits) (o *order, err error) {
	if !httpguts.ValidHeaderFieldName(r.Method) || r.Method == mirror.MethodPurge {
		return nil, fmt.Errorf("%w: method %.40q: one such as GET or POST expected", web.ErrInvalid, r.Method)
	}
	o = &order{method: r.Method, inherits: r.Inherits, edits: e}
	switch said := r.Caching; {
	case said != nil && said.Cache != "":
		o.mirror = a.server.name
		o.cached, o.target, err = a.cachedOf(r)
	case said != nil && said.Binding != "":
		b, granted := a.handler.Bindings[said.Binding]
		if !granted {
			return nil, fmt.Errorf("%w: the handler has no binding %.80q", web.ErrDenied, said.Binding)
		}
		if a.setup.mirror(b.Registry) == nil {
			return a.bindingOrderOf(r, b)
		}
		o.mirror = b.Registry
		_, o.target, err = splitURL(r.URL)
	default:
		o.mirror, o.target, err = a.resolve(r.URL)
	}
	if err != nil {
		return nil, err
	}
	if o.caching, err = a.cachingOf(r); err == nil {
		err = checkHeader(r.Header)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", web.ErrInvalid, err)
	}
	o.id = o.digest()
	return o, nil
}

// splitURL returns the host "" for a path.
func splitURL(url string) (host, target string, err error) {
	if url, _, _ = strings.Cut(url, "#"); strings.HasPrefix(url, "/") {
		return "", url, nil
	}
	host, target, ok := cutURL(url)
	if !ok {
		return "", "", fmt.Errorf("%w: a path expected, or a URL with http:// and without a user", web.ErrInvalid)
	}
	return mirror.WithoutUsualPort(host), "/" + strings.TrimPrefix(target, "/"), nil
}

// resolve returns the mirror and the target of a URL.
func (a *asker) resolve(url string) (name, target string, err error) {
	host, target, err := splitURL(url)
	if err != nil || host == "" {
		return a.server.name, target, err
	}
	if name := a.granted(host); name != "" {
		return name, target, nil
	}
	if a.isOwn(host) {
		return a.server.name, target, nil
	}
	if name, path := a.byOrigin(host, target); name != "" {
		return name, path, nil
	}
	return "", "", fmt.Errorf("%w: a handler reaches only mirrors, and %.100q is neither its own, nor one in its `allow`, nor the origin of these", web.ErrDenied, host)
}

func checkHeader(h http.Header) error {
	for name, lines := range h {
		if !httpguts.ValidHeaderFieldName(name) || name != http.CanonicalHeaderKey(name) {
			return fmt.Errorf("%.40q is no name of a header", name)
		}
		if slices.ContainsFunc(lines, func(line string) bool { return !httpguts.ValidHeaderFieldValue(line) }) {
			return fmt.Errorf("the header %.40s has a line break or another control character", name)
		}
	}
	return nil
}

// isOfTransfer reports whether the mirror sets a header of a fetch itself, or leaves it out.
func isOfTransfer(name string) bool {
	switch name {
	case "Accept-Encoding", "Content-Length", "Expect", "Host":
		return true
	}
	return mirror.IsHopByHop(name)
}

// narrows reports whether a header asks for less than a whole response.
func narrows(name string) bool { return name == "Range" || strings.HasPrefix(name, "If-") }

// appendFields appends the headers of a fetch. The client's range and conditions are about
// the handler's result, so no read inherits them.
func (a *asker) appendFields(dst mirror.Fields, o *order) mirror.Fields {
	if o.inherits {
		reads := o.method == http.MethodGet || o.method == http.MethodHead || o.posts || o.cached != nil
		for _, f := range a.fields {
			ofOrigin := a.passesRange && (f.Name == "Range" || f.Name == "If-Range") || f.Name == "Range" && !isOfBytes(f.Value)
			ofResult := reads && narrows(f.Name) && !ofOrigin
			ofMirror := isOfTransfer(f.Name) || isOfNode(f.Name)
			if !ofResult && !ofMirror && !o.replaces(f.Name) {
				dst = append(dst, f)
			}
		}
	}
	for i := range o.set {
		dst = append(dst, o.set[i].Field)
	}
	dst = append(dst, mirror.Field{Name: "Host", Value: a.host})
	if i := slices.IndexFunc(dst, func(f mirror.Field) bool { return f.Name == "If-Match" }); i >= 0 {
		dst[i].Value = viaMark.ReplaceAllString(dst[i].Value, `"`) // the origin knows only its own ETags
	}
	if a.gzip && !dst.Has("Range") { // a handler counts the plain bytes
		dst = append(dst, mirror.Field{Name: "Accept-Encoding", Value: "gzip"})
	}
	return dst
}
