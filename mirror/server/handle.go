package server

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// handle answers a request whose head was read.
func (c *conn) handle() {
	scope := c.scope()
	if scope == access.Invalidate && c.token() == "" {
		c.purgeByAddress()
		return
	}
	c.answerAdmitted(scope, c.admit(scope))
}

// scope returns the one that a token needs for the request.
func (t *transaction) scope() string {
	switch r := &t.request; {
	case r.opensWebSocket(): // its messages may change anything
	case r.reads() || r.method == http.MethodOptions || t.queries():
		return access.Read
	case t.purges():
		return access.Invalidate
	}
	return access.Write
}

// answerAdmitted answers a request for which [conn.admit] has returned err.
func (c *conn) answerAdmitted(scope string, err error) {
	if err == nil && c.chain.handler != nil {
		err = c.meetHandlers()
	}
	switch r := &c.request; {
	case err != nil, c.chain.handler != nil:
	case scope == access.Write && r.opensWebSocket():
		err = c.pass(reasonRequest)
	case r.reads() && r.signsMoreThanItsURL():
		err = c.pass(reasonCredentials)
	case c.setup.probesSumDB(r):
		c.confirmSumDB()
	case r.reads() && c.setup.ContainerRegistry:
		err = c.readRegistry()
	case r.reads():
		err = c.readWithinBudget()
	case scope == access.Read && c.queries():
		err = c.readWithContent()
	case scope == access.Read:
		err = c.pass(reasonRequest)
	case scope == access.Write:
		err = c.write()
	default:
		err = c.answerPurge((*purge).byToken)
	}
	if err == nil {
		if c.counted.Reason != "" || scope == access.Write {
			c.noteUncached()
		}
		return
	}
	why := c.server.explain(err)
	if errors.Is(err, registry.ErrDenied) {
		why.outcome = traffic.Denied
		c.noteUncached()
	}
	if scope != access.Read {
		c.audit(why.status)
	}
	c.fail(why)
}

// admit returns an error unless the client may make the request. Afterwards the request
// has no token of the node. Unless it has a handler, its target and cookies are those that the origin gets.
func (c *conn) admit(scope string) error {
	r := &c.request
	c.guarded, c.chain.handler, c.counted.Writes = c.server.guards(c.setup), nil, scope != access.Read
	c.othersStatus = 0
	needed := ""
	if c.guarded || scope == access.Invalidate {
		needed = scope
	}
	if c.setup.loginIsOptional() {
		r.unwrapLogin()
	}
	token := c.token()
	if c.inner != nil && c.guarded {
		token = c.inner.asker.token
	}
	c.shownToken = append(c.shownToken[:0], token...)
	own, err := c.guest.Enter(token, needed, c.route.host, c.setup.anyPage)
	switch {
	case err != nil:
		return err
	case r.method == http.MethodConnect:
		return refuse(http.StatusMethodNotAllowed, "a mirror takes no CONNECT; give the client a URL with http://, even if the origin has TLS")
	case r.method == http.MethodTrace: // it would show the node's credential
		return refuse(http.StatusMethodNotAllowed, "a mirror takes no TRACE")
	case c.route.refusal == errUnknownMirror:
		return c.unknownMirror()
	case c.route.refusal != nil:
		return c.route.refusal
	case c.setup.PreserveHost && r.has("Host") && !isPlainHost(r.get("Host")):
		return noHost()
	}
	if err := c.vouch(); err != nil {
		return err
	}
	if scope == access.Invalidate { // its target may be a pattern, which [purge.parse] checks
		return nil
	}
	if err := c.confineHost(); err != nil {
		return err
	}
	r.target = mirror.WithoutSingleDots(r.target)
	if err := mirror.CheckTarget(r.target); err != nil {
		return malformed(err.Error())
	}
	r.target = mirror.Encoded(r.target)
	path := c.judged(r.target)
	if err = cmp.Or(c.guest.Judge(path), c.chain.choose(path)); c.chain.handler == nil {
		err = cmp.Or(err, c.rewrite())
	}
	if own || c.setup.own {
		r.drop("Authorization")
	}
	return err
}

// rewrite changes a request as its rule and its host demand.
func (c *conn) rewrite() (err error) {
	r := &c.request
	c.relinking.leadToSumDB()
	rule, replacesLinks := c.setup.Rule(r.target), c.setup.replacesLinks && c.setup.ReplacesLinks(r.target)
	c.setup.patterns.Try(mirror.Arrival{Target: r.target, Fields: r.fields, Rule: rule, Namespace: c.route.namespace})
	r.target, r.fields = rule.Target(r.target), c.setup.WithCommonAccept(r.target, rule.Cookies(r.fields))
	if c.setup.hosts.Serve(r.target) {
		err = c.relinking.admitToSecondHost()
	}
	if err == nil {
		err = c.relinking.addProxyPrefix(c.guest, replacesLinks)
	}
	if err == nil && replacesLinks {
		err = c.relinking.askForLinks(c)
	}
	return err
}

// token returns the bearer token or the password of a request. It overwrites c.scratch.
func (c *conn) token() string {
	credential := c.request.get("Authorization")
	if c.route.proxy && c.guarded {
		credential = cmp.Or(c.request.get("Proxy-Authorization"), credential)
	}
	scheme, text, _ := strings.Cut(credential, " ")
	switch {
	case text == "":
		return scheme // Cargo, for one, sends a token without a scheme
	case !sameName(scheme, "Basic"):
		return trim(text)
	}
	c.scratch, _ = base64.StdEncoding.AppendDecode(c.scratch[:0], asBytes(trim(text))) // what is left of a wrong one is no token
	user, password, _ := strings.Cut(asString(c.scratch), ":")
	if password == "" {
		return user
	}
	return password
}

// hold is [access.Guest.Hold] for the request. The context also ends with the server, or with the fetch of a handler.
func (c *conn) hold() (allowed context.Context, release func(), err error) {
	outer := c.server.base
	if c.inner != nil {
		outer = c.inner.ctx
	}
	allowed, cancel := context.WithCancel(outer)
	leave, err := c.guest.Hold(cancel)
	if err != nil {
		cancel()
		return nil, nil, err
	}
	return allowed, func() {
		cancel()
		leave()
	}, nil
}

func (t *transaction) noteUncached() {
	if t.setup.uncached != nil {
		t.setup.uncached(registry.Key{Registry: t.setup.Name, Name: t.judged(t.request.target)})
	}
}

// appendJudged appends the name by which filters and the rules of tokens judge a valid
// target: its path without the first slash. Escapes of visible ASCII are decoded and
// slashes are not repeated, so that no other spelling gets around a rule. A literal % stays
// encoded where it would pass for the escape of a byte beyond ASCII, see [registry.MatchPath].
func appendJudged(dst []byte, target string) []byte {
	path, _, _ := strings.Cut(target, "?")
	begin := len(dst)
	for i, last := 1, byte('/'); i < len(path); i++ {
		b := path[i]
		if b == '%' {
			octet, _, rest := registry.CutOctet(path[i:])
			b, i = octet, len(path)-len(rest)-1
		}
		if b < ' ' || b > '~' {
			dst = mirror.AppendEscaped(dst, []byte{b}, "")
		} else if b != '/' || last != '/' {
			if dst = append(dst, b); endsLikeEscape(dst[begin:]) {
				dst = append(dst[:len(dst)-2], '2', '5', last, b)
			}
		}
		last = b
	}
	return dst
}

// endsLikeEscape reports whether a text ends with one of %80 to %FF.
func endsLikeEscape(text []byte) bool {
	at := len(text) - len("%80")
	if at < 0 || text[at] != '%' {
		return false
	}
	octet, _, _ := registry.CutOctet(asString(text[at:]))
	return octet >= utf8.RuneSelf
}

// audit tells the audit log of a write or a purge. The query may have a secret.
func (c *conn) audit(status int) {
	what := "write"
	if c.purges() {
		what = "invalidate"
	}
	path, _, _ := strings.Cut(c.request.target, "?")
	c.guest.Audit(what, c.request.method+" "+path, status)
}
