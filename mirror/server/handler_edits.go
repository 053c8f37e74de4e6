package server

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
)

// A mirror judges a client's header by its name. One that a handler has set is part of the entry's name, whatever it
// is called, unless the operator's `forward` spells it out. For credentials, it also counts where the value is
// from. That is found out once, and stays with the header through all further handlers. The mirror that answers
// in the end turns it into a [mirror.Mark].

// edits are a handler's changes to the client's headers.
type edits struct {
	set      []setField // sorted
	replaced []string   // the names that are not inherited, sorted
}

// A setField is a line of a header that a handler has set.
type setField struct {
	mirror.Field
	copied bool // the client has sent the same line
	passed bool // it is part of a copy of the client's request, see [call.copiesRequest]
	moved  bool // it has a credential of the client

	mark  mirror.Field // made in advance, so that a kept verdict allocates nothing
	login mirror.Field // zero unless the value is made of the handler's settings
}

// replaces also covers X_User for X-User, which are the same to CGI, PHP and WSGI.
func (e *edits) replaces(name string) bool {
	return slices.Contains(e.replaced, name) || slices.Contains(e.replaced, withDashes(name))
}

// withDashes allocates only for a name with an underscore.
func withDashes(name string) string {
	if !strings.Contains(name, "_") {
		return name
	}
	return http.CanonicalHeaderKey(strings.ReplaceAll(name, "_", "-"))
}

func (e *edits) size() int {
	size := len(e.replaced) * stepSize
	for _, f := range e.set {
		size += stepSize + len(f.Value) + len(f.mark.Value)
	}
	return size
}

// editsOf compares the values only with what the handler has read, because the edits
// are used again for any client for whom that is the same.
func (k *call) editsOf(h http.Header) (e edits) {
	if len(h) == 0 {
		return e
	}
	seen := k.seenFields()
	secrets, isCopy := k.secretsIn(seen), k.copiesRequest(h)
	for name := range h {
		e.replaced = append(e.replaced, name)
	}
	slices.Sort(e.replaced)
	for _, name := range e.replaced {
		if isOfTransfer(name) {
			continue
		}
		for _, line := range h[name] {
			f := setField{Field: mirror.Field{Name: name, Value: trim(line)}}
			f.copied = slices.ContainsFunc(seen, f.Equal)
			f.passed = isCopy && f.copied && k.setup.SaysWhoAsks(f.Field)
			f.moved = slices.ContainsFunc(secrets, func(secret string) bool { return hasSecret(f.Value, secret) })
			if f.moved {
				f.mark = mirror.MarkMoved.On(f.Field)
			} else if f.mark = mirror.MarkSet.On(f.Field); !f.copied && len(h[name]) == 1 {
				f.login = loginOf(f.Field, &k.handler.Settings)
			}
			e.set = append(e.set, f)
		}
	}
	return e
}

// copiesRequest reports whether a handler has listed the client's headers, and sends User-Agent and all others that say
// who asks. It has then chosen none of them, and passes the request on, as if the fetch inherited its headers.
func (k *call) copiesRequest(h http.Header) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return h["User-Agent"] != nil && slices.Contains(k.trace, read{header: allHeaders}) &&
		!slices.ContainsFunc(k.fields, func(f mirror.Field) bool { return h[f.Name] == nil && k.setup.SaysWhoAsks(f) })
}

// loginOf returns the mark of a header that is made of settings, or the zero value. The name of an entry cannot have
// a signature, which is new in each request. The digest of the settings then stands for the secret.
func loginOf(f mirror.Field, s *web.Settings) mirror.Field {
	switch {
	case s.Make(f.Value):
		return mirror.MarkLogin.On(mirror.Field{Name: f.Name})
	case s.Have(mirror.SigningKey(f.Value)):
		return mirror.MarkLogin.On(mirror.Field{Name: f.Name, Value: s.Digest()})
	}
	return mirror.Field{}
}

const (
	// minSession is the length from which a cookie is taken for a session, and not for a choice such as a language.
	minSession = 16
	// minEmbedded is the length from which a secret is not found within another text by chance.
	minEmbedded = 8
)

// secretsIn returns the client's tokens, passwords and sessions in some of the request's headers.
func (a *asker) secretsIn(fields mirror.Fields) (secrets []string) {
	for _, f := range fields {
		if !a.isClientCredential(f, a.set) {
			continue
		}
		secrets = append(secrets, f.Value)
		for _, part := range outbound.HeaderParts(f.Name, f.Value) {
			if f.Name != "Cookie" || len(part) >= minSession {
				secrets = append(secrets, part)
			}
		}
	}
	return secrets
}

func hasSecret(value, secret string) bool {
	if len(secret) >= minEmbedded {
		return strings.Contains(value, secret)
	}
	return secret != "" && (value == secret || strings.HasSuffix(value, " "+secret))
}

// isClientCredential reports whether a line has a credential that the request has come with, under any name.
func (a *asker) isClientCredential(f mirror.Field, set []setField) bool {
	if i := slices.IndexFunc(set, func(s setField) bool { return s.Equal(f) && (s.moved || s.login.Name != "") }); i >= 0 {
		return set[i].moved
	}
	return a.setup.RoleOf(f) == mirror.RoleCredential && slices.ContainsFunc(a.fields, f.Equal)
}

// appendSet appends the lines that handlers have set on the way of the request. A later handler may have removed some.
func (ch *chain) appendSet(dst []setField) []setField {
	if ch.inner != nil {
		dst = append(append(dst, ch.inner.asker.set...), ch.inner.input.order.set...)
	}
	for _, a := range ch.admissions {
		dst = append(dst, a.set...)
	}
	return dst
}

// markOf returns the mark without which this mirror would misjudge a line, or the zero value.
func (s *setup) markOf(f *setField) mirror.Field {
	switch role := s.RoleOf(f.Field); {
	case slices.Contains(mirror.OtherPath, f.Name) && !f.copied: // authorisers learn the URL from these
		return f.mark
	case role == mirror.RoleHandled, slices.Contains(s.Forward, f.Name):
	case role == mirror.RoleCredential:
		if s.Credentials == mirror.CredentialsPass || mirror.SigningKey(f.Value) != "" { // any other has entries already
			return f.login
		}
	case f.moved, role == mirror.RoleHarmless && !f.passed:
		return f.mark
	}
	return mirror.Field{}
}

// withMarks appends to a request's headers the marks of those that are among set.
func (s *setup) withMarks(fields mirror.Fields, set []setField) mirror.Fields {
	for i := range set {
		if mark := s.markOf(&set[i]); mark.Name != "" && slices.ContainsFunc(fields, set[i].Equal) && !slices.ContainsFunc(fields, mark.Equal) {
			fields = append(fields, mark)
		}
	}
	return fields
}

// droppedHeader returns the name of a header that a handler has set and the origin does not get, or "".
func (ch *chain) droppedHeader() string {
	for _, f := range ch.set {
		isOfPath, isOfMethod := slices.Contains(mirror.OtherPath, f.Name), slices.Contains(mirror.OtherMethod, f.Name)
		if isOfPath && f.copied || isOfMethod && ch.request.reads() || slices.Contains(ch.setup.Replaced, f.Name) {
			return f.Name
		}
	}
	return ""
}

var soleMark = mirror.MarkSole.On(mirror.Field{})

// addMarks marks the headers of a request that meets no further handler.
func (ch *chain) addMarks() {
	r := &ch.request
	if ch.set = ch.appendSet(ch.set[:0]); len(ch.set) == 0 || ch.route.secondHost { // that gets none of them
		return
	}
	if r.fields = ch.setup.withMarks(r.fields, ch.set); ch.hasSoleUser() {
		r.fields = append(r.fields, soleMark)
	}
}

// hasSoleUser reports whether a fetch has a handler's login, and nothing by which the origin could tell the clients
// of one entry apart. A handler that passes a client's request on is a proxy, and must not share what is private.
func (ch *chain) hasSoleUser() (logsIn bool) {
	if ch.inner == nil || ch.inner.input.order.inherits || ch.setup.Website {
		return false
	}
	fields := ch.request.fields
	for _, f := range fields {
		switch role := ch.setup.RoleOf(f); {
		case role == mirror.RoleCredential && fields.Marked(mirror.MarkLogin, f.Name):
			logsIn = true
		case role == mirror.RoleCredential, role == mirror.RoleHarmless && !fields.Marked(mirror.MarkSet, f.Name):
			return false
		}
	}
	return logsIn
}

// vouchForWorker gives a request the headers that Cloudflare would have set, in place of those that the client has sent.
// The origin then gets the true ones, however the Worker passes the request on. What an earlier handler has set stays.
func (ch *chain) vouchForWorker(client netip.Addr, trustedProxy bool) {
	r := &ch.request
	ch.room.address = client.AppendTo(ch.room.address[:0])
	kept := r.fields[:0]
	for _, f := range r.fields {
		name := withDashes(f.Name)
		forged := web.IsLocation(name) && (!trustedProxy || name != f.Name)
		switch shown := web.ForWorker(name); {
		case shown == name && !forged, slices.ContainsFunc(ch.set, func(s setField) bool { return s.Equal(f) && !s.copied }):
			kept = append(kept, f)
		case shown == web.HeaderClient && name == f.Name:
			kept = append(kept, mirror.Field{Name: f.Name, Value: asString(ch.room.address)})
		}
	}
	r.fields = kept
	for _, name := range web.AddressHeaders {
		if !r.has(name) {
			r.fields = append(r.fields, mirror.Field{Name: name, Value: asString(ch.room.address)})
		}
	}
}
