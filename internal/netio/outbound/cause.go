package outbound

import (
	"regexp"
	"slices"
	"strings"
)

// A cause is a common reason why a server gives no usable answer. Causes are found in
// texts, because errors come as texts from other nodes, plugins and gRPC.
type cause struct {
	goes   *regexp.Regexp // what Go says, of which the groups before, at and detail stay
	hints  []string       // goes matches only a text with one of these; nil: any
	words  string         // what people read instead
	sign   *regexp.Regexp // in place of goes and words, for a text that is plain enough
	remedy string         // {server}, {address} and {tls} stand for the fields of a [Server]
}

const (
	// socket is what package net writes before the error of a system call.
	socket = `(?:(?:dial|read|write) (?:tcp|unix)\d? (?:\S+->)?(?P<at>\S+): )?`
	// alone is before an EOF that comes from a connection, and not from a file.
	alone = `(?P<before>^|://\S+: |^registry \S+: )`

	startIt   = "start the {server} or open the way to it, or correct {address}"
	unblockIt = "see that the {server} does not hang, and that firewalls let this node through to {address}"
	renameIt  = "correct the host in {address}, or this machine's DNS"
	trustIt   = "name the authorities that sign the {server}'s certificate in {tls}.ca, or renew that certificate"
)

// causes are in the order in which they explain an error. A server that has answered
// comes first, because its answer may quote any error of its own.
var causes = []cause{
	{sign: regexp.MustCompile(`status 40[13]\b`), remedy: mendLogin},
	{sign: regexp.MustCompile(`status 5\d\d\b`), remedy: "look at the log of the {server}, or of a proxy before it: it is reached, and reports an error"},
	{goes: regexp.MustCompile(`invalid character '<' looking for beginning of value`), words: "the answer is HTML or XML, not JSON",
		remedy: "see that {address} names the API of the {server}, and that no proxy or login page answers in its place"},
	{goes: regexp.MustCompile(`(?:dial tcp: )?lookup (?P<at>\S+?)(?: on \S+)?: no such host`), hints: []string{"lookup "},
		words: "there is no such host", remedy: renameIt},
	{goes: regexp.MustCompile(`(?:dial tcp: )?(?P<detail>lookup \S+ on \S+:\d+: [^;]+)`), hints: []string{"lookup "},
		words: "the name server cannot resolve the host", remedy: renameIt},
	{goes: regexp.MustCompile(socket + `connect: connection refused`), hints: []string{"connect: connection refused"},
		words: "connection refused", remedy: startIt},
	{goes: regexp.MustCompile(socket + `connect: (?:network is unreachable|no route to host)`), hints: []string{"unreachable", "no route"},
		words: "the network has no route to the host", remedy: "repair the network to the {server}, or correct {address}"},
	{goes: certificate(`certificate signed by unknown authority`), hints: []string{"x509"},
		words: "its certificate is from an authority that this node does not trust", remedy: trustIt},
	{goes: certificate(`certificate has expired or is not yet valid[^;]*`), hints: []string{"x509"},
		words: "its certificate is out of date", remedy: "renew the {server}'s certificate, or set this machine's clock"},
	{goes: certificate(`(?:certificate is valid for|certificate is not valid for any|cannot validate certificate for) [^;]*`), hints: []string{"x509"},
		words: "its certificate is for another host", remedy: "write a host of the certificate into {address}, or into {tls}.server_name"},
	{goes: regexp.MustCompile(`tls: first record does not look like a TLS handshake|http: server gave HTTP response to HTTPS client`), hints: []string{"TLS", "HTTPS"},
		words: "it does not speak TLS", remedy: "correct the scheme or the port in {address}"},
	{goes: regexp.MustCompile(`(?P<detail>remote error: tls: (?:certificate required|bad certificate|unknown certificate authority))`), words: "it demands a client certificate that it trusts",
		remedy: "give this node such a certificate in {tls}.cert and {tls}.key"},
	{sign: regexp.MustCompile(`x509: |tls: `), remedy: trustIt},
	{goes: regexp.MustCompile(`no whole response in time: (?:` + socket + `i/o timeout|context deadline exceeded)`), words: "no whole response in time", remedy: unblockIt},
	{goes: regexp.MustCompile(socket + `(?:i/o timeout|connect: connection timed out)|context deadline exceeded`), hints: []string{"time", "deadline"},
		words: "no answer in time", remedy: unblockIt},
	{goes: regexp.MustCompile(socket + `(?:read: connection reset by peer|write: broken pipe)|` + alone + `(?:unexpected )?EOF\b`), hints: []string{"reset", "pipe", "EOF"},
		words: "it closed the connection", remedy: "see that the {server} is not restarting or overloaded, and check the scheme and the port in {address}"},
	{sign: regexp.MustCompile(`it does not answer|no answer within`), remedy: unblockIt},
	{sign: regexp.MustCompile(`(?i)\bacls?\b|use a token|permission|forbidden|noperm|noauth|wrongpass|unauth|not authorized|authentication|authorization`), remedy: mendLogin},
}

const mendLogin = "correct the credentials for the {server}, or give their account the rights that the manual lists for its type"

func certificate(fault string) *regexp.Regexp {
	return regexp.MustCompile(`(?:tls: failed to verify certificate: )?(?P<detail>x509: ` + fault + `)`)
}

// Describe returns the error of a registry, an origin or a feed as people get to read it.
func Describe(err error) string { return Plain(Redact(err.Error())) }

// Plain replaces Go's texts for failed connections by plain words, and keeps all else
// in its place. A second call changes nothing.
func Plain(text string) string {
	for i := range causes {
		if c := &causes[i]; c.goes != nil && c.mayBeIn(text) {
			text = c.reword(text)
		}
	}
	return text
}

// mayBeIn spares most texts the regular expression, because each lookup that fails in an
// outage has its error reworded.
func (c *cause) mayBeIn(text string) bool {
	return c.hints == nil || slices.ContainsFunc(c.hints, func(hint string) bool { return strings.Contains(text, hint) })
}

func (c *cause) reword(text string) string {
	var out strings.Builder
	done := 0
	for _, found := range c.goes.FindAllStringSubmatchIndex(text, -1) {
		before := text[:found[0]]
		if strings.Count(before, "(") > strings.Count(before, ")") {
			continue // it is a detail already
		}
		part := func(name string) string { return string(c.goes.ExpandString(nil, "${"+name+"}", text, found)) }
		out.WriteString(text[done:found[0]] + part("before") + c.words)
		switch at := part("at"); {
		case part("detail") != "":
			out.WriteString(" (" + part("detail") + ")")
		case !strings.Contains(before, at):
			out.WriteString(" (" + at + ")")
		}
		done = found[1]
	}
	return out.String() + text[done:]
}

func (c *cause) isIn(plain string) bool {
	if c.goes == nil {
		return c.sign.MatchString(plain)
	}
	return strings.Contains(plain, c.words)
}

// A Server has the words for advice about a registry, an origin or a feed's server.
type Server struct {
	Noun    string // as in "start the …"
	Address string // the key that says where it is
	TLS     string // the key of its section tls
	Files   bool   // it is no server, but files on this machine
}

// Remedy returns what to do about an error, whether or not that has been made [Plain].
func (s Server) Remedy(text string) string {
	if s.Files {
		return "correct the file, let the node read it, or correct " + s.Address
	}
	text, remedy := Plain(text), startIt
	for _, c := range causes {
		if c.isIn(text) {
			remedy = c.remedy
			break
		}
	}
	return strings.NewReplacer("{server}", s.Noun, "{address}", s.Address, "{tls}", s.TLS).Replace(remedy)
}
