package load

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// A Kind is what a request asks for.
type Kind int

// These are the kinds, in the order in which results list them.
const (
	Lookup     Kind = iota // one name
	Batch                  // BatchSize names in one request
	Watch                  // the state of one name as a stream, until that is complete
	Invalidate             // one name is invalidated
	kinds
)

// BatchSize is how many names a batch asks for.
const BatchSize = 10

// KindNames has the name of each kind.
var KindNames = [kinds]string{"lookup", "batch", "watch", "invalidate"}

func (k Kind) String() string { return KindNames[k] }

// Placeholder stands for the name in the URL of a lookup.
const Placeholder = "{name}"

// lookupPath is where a node answers lookups.
const lookupPath = "/v1/services/" + Placeholder

// A server is where the requests of a connection go.
type server struct {
	address string // host:port
	tls     bool
	name    string // of the certificate
}

// A target is a server with the beginning and the end of the requests to it.
type target struct {
	server
	header        http.Header
	head          string // header as it is sent
	hostless      string // head without Host
	before, after string // around the name in the path
	fixed         bool   // the path has no place for a name
}

// parseTarget reads the URL of a lookup, in which Placeholder stands for the
// name.
func parseTarget(address, token string, header http.Header) (target, error) {
	plain := strings.ReplaceAll(address, Placeholder, "name")
	u, err := url.Parse(plain)
	switch {
	case err != nil || !isURL(address) || u.Host == "":
		return target{}, fmt.Errorf("%q: a URL like http://127.0.0.1:8500/v1/health/service/%s expected", ShownURL(address), Placeholder)
	case u.User != nil:
		return target{}, fmt.Errorf("%q: %w", ShownURL(address), errLogin)
	}
	rest := address[strings.Index(address, "://")+len("://"):]
	path := "/"
	if i := strings.IndexAny(rest, "/?#"); i >= 0 {
		rest, path = rest[:i], rest[i:]
	}
	if strings.Contains(rest, Placeholder) {
		return target{}, fmt.Errorf("%q: %s is allowed in the path and in the query only", ShownURL(address), Placeholder)
	}
	path, _, _ = strings.Cut(path, "#")
	if path == "" || path[0] != '/' {
		path = "/" + path
	}
	own := http.Header{"Host": {u.Host}, "User-Agent": {"edgecache-load"}}
	if token != "" {
		own.Set("Authorization", "Bearer "+token)
	}
	t := target{header: overlay(own, header), fixed: !strings.Contains(path, Placeholder)}
	t.head, t.hostless = headText(t.header), headText(overlay(t.header, http.Header{"Host": nil}))
	t.before, t.after, _ = strings.Cut(path, Placeholder)
	if strings.Contains(t.after, Placeholder) {
		return target{}, fmt.Errorf("%q: %s is allowed once", ShownURL(address), Placeholder)
	}
	t.before, t.after = escapeRest(t.before), escapeRest(t.after)
	t.tls, t.name = u.Scheme == "https", u.Hostname()
	port := u.Port()
	if port == "" {
		port = map[bool]string{false: "80", true: "443"}[t.tls]
	}
	t.address = net.JoinHostPort(cmp.Or(u.Hostname(), "localhost"), port)
	return t, nil
}

// escapeRest escapes what cannot stand in a request line, and nothing else.
func escapeRest(text string) string {
	var b strings.Builder
	b.Grow(len(text))
	for i := range len(text) {
		if c := text[i]; c <= ' ' || c >= 0x7f {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

// A name is written in two ways, in URLs and in JSON.
type name struct{ path, json []byte }

func newName(text string) name {
	quoted, err := json.Marshal(text)
	if err != nil {
		panic(err) // a string always has a JSON form
	}
	return name{path: []byte(strings.ReplaceAll(url.QueryEscape(text), "+", "%20")), json: quoted}
}

// A plan says which requests the connections send. All connections to a
// node share it.
type plan struct {
	lookup target   // with the place of the name
	node   target   // for batches and watches
	admin  target   // for invalidations
	texts  []string // the names as they are; one empty name if the URL has no place for it
	names  []name
	picker *picker
	mix    Mix
	total  int    // the sum of the mix
	method string // of lookups, unless a file says another
	body   []byte
	replay *replay // nil unless the test is one pass

	keepsHosts bool // see [Options.KeepsHosts]
	warmsURLs  bool // the test is one pass over a file that is no log
}

// A Mix has the share of each kind among the requests. The shares may have any
// sum.
type Mix [kinds]int

// ParseMix reads a list like lookup=95,batch=4,watch=1.
func ParseMix(text string) (Mix, error) {
	var m Mix
	for part := range strings.SplitSeq(text, ",") {
		word, value, _ := strings.Cut(strings.TrimSpace(part), "=")
		n, err := strconv.Atoi(value)
		found := false
		for k := range Invalidate {
			if found = KindNames[k] == word; found {
				m[k] = n
				break
			}
		}
		if !found || err != nil || n < 0 || n > 1_000_000 {
			return m, fmt.Errorf("%q: shares of lookup, batch and watch expected, like lookup=95,batch=4,watch=1", text)
		}
	}
	if m == (Mix{}) {
		return m, errors.New("at least one share above 0 expected")
	}
	return m, nil
}

// draw returns the kind of the next request.
func (p *plan) draw(r *rand.Rand) Kind {
	if p.mix[Lookup] == p.total {
		return Lookup
	}
	n := r.IntN(p.total)
	for k := range Invalidate {
		if n -= p.mix[k]; n < 0 {
			return k
		}
	}
	return Lookup
}

func (p *plan) methodOf(it item) string {
	switch {
	case it.kind == Watch:
		return "GET"
	case it.kind != Lookup:
		return "POST"
	case it.request != nil && it.request.method != "":
		return it.request.method
	}
	return p.method
}

// hostOf returns the Host that replaces that of the URL, or "". A target's own header comes first. q may be nil.
func (p *plan) hostOf(q *request) string {
	if !p.keepsHosts || q == nil || q.header["Host"] != nil {
		return ""
	}
	return q.host
}

// write appends a request to dst.
func (p *plan) write(dst *bytes.Buffer, it item, r *rand.Rand) {
	switch it.kind {
	case Lookup:
		p.writeLookup(dst, it)
	case Watch:
		dst.WriteString("GET /v1/watch?service=")
		dst.Write(p.names[it.name].path)
		dst.WriteString(p.node.head)
		dst.WriteString("\r\n")
	case Batch:
		p.writeNames(dst, "/v1/lookup", &p.node, it.name, BatchSize, r)
	case Invalidate:
		p.writeNames(dst, "/v1/invalidate", &p.admin, it.name, 1, r)
	}
}

func (p *plan) writeLookup(dst *bytes.Buffer, it item) {
	t, method := &p.lookup, p.methodOf(it)
	head, body, host := t.head, p.body, p.hostOf(it.request)
	dst.WriteString(method)
	dst.WriteByte(' ')
	if q := it.request; q != nil {
		dst.WriteString(strings.TrimSuffix(t.before, "/"))
		dst.WriteString(q.target)
		switch {
		case q.header != nil && host != "":
			head = headText(overlay(overlay(t.header, q.header), http.Header{"Host": nil}))
		case q.header != nil:
			head = headText(overlay(t.header, q.header))
		case host != "":
			head = t.hostless
		}
		if q.body != nil || isRead(q.method) {
			body = q.body
		}
	} else {
		dst.WriteString(t.before)
		if !t.fixed {
			dst.Write(p.names[it.name].path)
		}
		dst.WriteString(t.after)
	}
	dst.WriteString(head)
	if host != "" {
		dst.WriteString("Host: ")
		dst.WriteString(host)
		dst.WriteString("\r\n")
	}
	if len(body) > 0 || !isRead(method) {
		writeLength(dst, len(body))
	}
	dst.WriteString("\r\n")
	dst.Write(body)
}

func writeLength(dst *bytes.Buffer, n int) {
	dst.WriteString("Content-Length: ")
	dst.Write(strconv.AppendInt(dst.AvailableBuffer(), int64(n), 10))
	dst.WriteString("\r\n")
}

// writeNames writes a POST with a list of names.
func (p *plan) writeNames(dst *bytes.Buffer, path string, t *target, first, n int, r *rand.Rand) {
	const before, each, after = `{"services":[`, `{"name":}`, `]}`
	var chosen [BatchSize]int
	length := len(before) + n*len(each) + n - 1 + len(after)
	for i := range n {
		if chosen[i] = first; i > 0 {
			chosen[i] = p.picker.pick(r)
		}
		length += len(p.names[chosen[i]].json)
	}
	dst.WriteString("POST ")
	dst.WriteString(path)
	dst.WriteString(t.head)
	dst.WriteString("Content-Type: application/json\r\n")
	writeLength(dst, length)
	dst.WriteString("\r\n" + before)
	for i := range n {
		if i > 0 {
			dst.WriteByte(',')
		}
		dst.WriteString(`{"name":`)
		dst.Write(p.names[chosen[i]].json)
		dst.WriteByte('}')
	}
	dst.WriteString(after)
}
