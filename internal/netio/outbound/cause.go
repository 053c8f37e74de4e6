package outbound

import (
	"regexp"
	"slices"
	"strings"
)

// A cause is a common error of Go, and its plain words. It is found in texts, because errors
// come as texts from other nodes, plugins and gRPC.
type cause struct {
	goes  *regexp.Regexp // what Go says, of which the groups before, at and detail stay
	hints []string       // goes matches only a text with one of these; nil: any
	words string         // what people read instead
}

const (
	// ofSocket is what package net writes before the error of a system call.
	ofSocket = `(?:(?:dial|read|write) (?:tcp|unix)\d? (?:\S+->)?(?P<at>\S+): )?`
	// alone is before an EOF that comes from a connection, and not from a file.
	alone = `(?P<before>^|://\S+: |^registry \S+: )`
)

var causes = []cause{
	{goes: regexp.MustCompile(`invalid character '<' looking for beginning of value`), words: "the answer is HTML or XML, not JSON"},
	{goes: regexp.MustCompile(`(?:dial tcp: )?lookup (?P<at>\S+?)(?: on \S+)?: no such host`), hints: []string{"lookup "},
		words: "there is no such host"},
	{goes: regexp.MustCompile(`(?:dial tcp: )?(?P<detail>lookup \S+ on \S+:\d+: [^;]+)`), hints: []string{"lookup "},
		words: "the name server cannot resolve the host"},
	{goes: regexp.MustCompile(ofSocket + `connect: connection refused`), hints: []string{"connect: connection refused"},
		words: "connection refused"},
	{goes: regexp.MustCompile(ofSocket + `connect: (?:network is unreachable|no route to host)`), hints: []string{"unreachable", "no route"},
		words: "the network has no route to the host"},
	{goes: certificate(`certificate signed by unknown authority`), hints: []string{"x509"},
		words: "its certificate is from an authority that this node does not trust"},
	{goes: certificate(`certificate has expired or is not yet valid[^;]*`), hints: []string{"x509"},
		words: "its certificate is out of date"},
	{goes: certificate(`(?:certificate is valid for|certificate is not valid for any|cannot validate certificate for) [^;]*`), hints: []string{"x509"},
		words: "its certificate is for another host"},
	{goes: regexp.MustCompile(`tls: first record does not look like a TLS handshake|http: server gave HTTP response to HTTPS client`), hints: []string{"TLS", "HTTPS"},
		words: "it does not speak TLS"},
	{goes: regexp.MustCompile(`(?P<detail>remote error: tls: (?:certificate required|bad certificate|unknown certificate authority))`), words: "it demands a client certificate that it trusts"},
	{goes: regexp.MustCompile(`no whole response in time: (?:` + ofSocket + `i/o timeout|context deadline exceeded)`), words: "no whole response in time"},
	{goes: regexp.MustCompile(ofSocket + `(?:i/o timeout|connect: connection timed out)|context deadline exceeded`), hints: []string{"time", "deadline"},
		words: "no answer in time"},
	{goes: regexp.MustCompile(ofSocket + `(?:read: connection reset by peer|write: broken pipe)|` + alone + `(?:unexpected )?EOF\b`), hints: []string{"reset", "pipe", "EOF"},
		words: "it closed the connection"},
}

func certificate(fault string) *regexp.Regexp {
	return regexp.MustCompile(`(?:tls: failed to verify certificate: )?(?P<detail>x509: ` + fault + `)`)
}

// Describe returns the error of a registry, an origin or a feed as people get to read it.
func Describe(err error) string { return Plain(Redact(err.Error())) }

// Plain replaces Go's texts for failed connections by plain words, and keeps all else
// in its place. A second call changes nothing.
func Plain(text string) string {
	for i := range causes {
		if c := &causes[i]; c.mayBeIn(text) {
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
