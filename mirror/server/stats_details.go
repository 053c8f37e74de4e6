package server

import (
	"bytes"
	"compress/gzip"
	"hash/maphash"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// The forecast advises a setting only if that would have helped. This file describes a request and its
// response, and tries the settings on them. It runs only for the requests that the forecast's sample takes.

// describeStored notes the content of a response, so that the forecast can tell whether a part of its name has mattered.
func (m *meter) describeStored(d *traffic.Details, h *head, rec *registry.Record) {
	if m.request.readsGit() && h.Status == http.StatusOK {
		if d.Clone = m.cloneDigest(); d.Clone == 0 {
			d.References = maphash.Bytes(m.server.headers.seed, rec.Document)
		}
	}
	if !m.request.reads() || h.Status != http.StatusOK {
		return
	}
	if m.query.Private && m.lacksRegistry() {
		d.Needs = traffic.ContainerRegistry
	}
	mayBeList := m.setup.MayBeList(rec.Key.Name) // the forecast must see each change of one
	switch seed, size := m.server.headers.seed, len(rec.Document); {
	case size > 0 && (size <= mirror.MaxContent || mayBeList && h.ETag == ""):
		d.Content = maphash.Bytes(seed, rec.Document)
	case h.ETag != "":
		d.Content = maphash.String(seed, h.ETag)
	case mayBeList && h.lastModified != "":
		d.Content = maphash.String(seed, h.lastModified)
	}
}

// describePassed notes with which settings the cache would have stored a response that has passed.
func (m *meter) describePassed(d *traffic.Details, resp *http.Response) {
	why := mirror.Reason(m.counted.Reason)
	if why == reasonCredentials {
		d.Credential = m.credentialNames()
	}
	d.Probe = resp.StatusCode == http.StatusUnauthorized || resp.StatusCode == http.StatusNotFound || resp.StatusCode == http.StatusGone
	d.Absent = m.setup.Website && d.Probe && resp.StatusCode != http.StatusUnauthorized
	if m.request.readsGit() {
		d.Clone = m.cloneDigest()
	}
	if !m.lacksRegistry() { // that setting follows every redirect
		m.notePassedDetour(why, resp)
	}
	needs, ok := m.needsOfRequest(why)
	if !ok {
		return
	}
	isLogin := d.Private || why == mirror.ReasonPrivate || resp.StatusCode == http.StatusUnauthorized
	if m.lacksRegistry() && (isLogin || mirror.IsRedirect(resp.StatusCode)) {
		d.Needs = needs | traffic.ContainerRegistry // all clients would share the copy, whatever their tokens are
		return
	}
	if more, ok := m.needsOfResponse(resp); ok {
		d.Needs = needs | more | m.needsOfBody(why, resp.ContentLength)
		d.Variant = m.variantWith(d.Needs)
	}
}

// needsOfRequest returns false if no setting would make the request a read with a name.
func (m *meter) needsOfRequest(why mirror.Reason) (needs traffic.Settings, ok bool) {
	r := &m.request
	if m.setup.Rule(r.target).Pass {
		needs |= traffic.RemovePass
	}
	if r.method == http.MethodPost && !m.queries() {
		_, fits := m.upload.digest()
		return needs | traffic.CachePost, fits
	}
	unnamed := why == reasonRequest || why == reasonName || r.signsMoreThanItsURL()
	asksForToken := strings.Contains(r.target, "scope=repository") // the client of a container registry needs a new one
	return needs, (r.reads() || m.queries()) && !unnamed && !asksForToken
}

// lacksRegistry reports whether the request is for a container registry that the mirror does not know as one.
func (m *meter) lacksRegistry() bool {
	changed := mirror.Options{ContainerRegistry: true}
	return !m.setup.ContainerRegistry && m.setup.Auth == nil && m.request.reads() && changed.IsOfRegistry(m.request.target)
}

// needsOfResponse returns the first set of changes with which the response would be kept. Those that store less come first.
func (m *meter) needsOfResponse(resp *http.Response) (traffic.Settings, bool) {
	status := resp.StatusCode
	if status == http.StatusNotModified || status == http.StatusPartialContent { // a fetch would bring all
		status = http.StatusOK
	}
	if status >= http.StatusBadRequest || m.request.method == http.MethodPost && status != http.StatusOK {
		return 0, false
	}
	// Only a response that may be served to all as it is can do without the cookies, or users would lose their logins.
	if m.setup.hasOnlyCookies(m.request.fields) && !httpguts.HeaderValuesContainsToken(resp.Header["Vary"], "Cookie") {
		if kept, ttl := m.try(0, false, status, resp.Header); kept && ttl > 0 {
			return traffic.DropCookies, true
		}
	}
	if m.setup.Website && m.setup.hasOnlyCookies(m.request.fields) { // with copies for each cookie, its users would lose the public ones
		return 0, false
	}
	personal := m.setup.First(mirror.RoleCredential, m.request.fields) != ""
	if !personal && m.setup.hasStranger && forbidsSharing(resp.Header) { // a rule would send the stranger to URLs that may act, or that refuse it
		return 0, false
	}
	if !personal && m.lacksContentRule(status, resp.Header) {
		return traffic.ContentFile, true
	}
	for _, ofRule := range []traffic.Settings{0, traffic.OverrideNoStore, traffic.DropCookies, traffic.OverrideNoStore | traffic.DropCookies} {
		for _, ofMirror := range []traffic.Settings{0, traffic.StorePrivate, traffic.SeparateCredentials, traffic.PrivateCredentials} {
			if kept, _ := m.try(ofRule|ofMirror, personal, status, resp.Header); kept {
				sharesTokens := m.viewsPage() && ofRule != 0 // all visitors would get the forms of one
				return ofRule | ofMirror, !sharesTokens
			}
		}
	}
	return 0, false
}

func forbidsSharing(h http.Header) bool {
	cc := headers.ParseCacheControl(h["Cache-Control"])
	return cc.Private || cc.NoStore
}

// lacksContentRule reports whether an anonymous response says private or no-store, and the key `content` would have it kept.
func (m *meter) lacksContentRule(status int, h http.Header) bool {
	// A private page often has a token for its forms, so it gets no such advice.
	if !forbidsSharing(h) || m.setup.own || strings.Contains(h.Get("Content-Type"), "html") {
		return false
	}
	without, _ := m.try(0, false, status, h)
	with, _ := m.try(traffic.ContentFile, false, status, h)
	return with && !without
}

// try is [upstream.Try] after some changes. personal says that the request has a credential.
func (m *meter) try(changes traffic.Settings, personal bool, status int, h http.Header) (kept bool, ttl time.Duration) {
	o, rule, name := m.setup.Options, *m.setup.Rule(m.request.target), m.request.target[1:]+"#"
	o.StorePrivate = o.StorePrivate || changes&(traffic.StorePrivate|traffic.PrivateCredentials) != 0
	if changes&traffic.ContentFile != 0 { // this glob comes after any rule that says none
		o.Contents = append(slices.Clip(o.Contents), mirror.ContentRule{Path: "*", Kind: mirror.ContentFile})
	}
	switch {
	case changes&traffic.PrivateCredentials != 0:
		o.Credentials = mirror.CredentialsPrivate
	case changes&traffic.SeparateCredentials == 0:
	case m.setup.own || o.IsOfRegistry(m.request.target):
		return false, 0
	default:
		o.Credentials = mirror.CredentialsSeparate
	}
	if personal {
		if name += "@"; o.Credentials == mirror.CredentialsPass || m.setup.leaf && o.Credentials == mirror.CredentialsSeparate {
			return false, 0
		}
	}
	if changes&traffic.OverrideNoStore != 0 {
		rule.TTL = new(time.Duration)
	}
	if h["Set-Cookie"] != nil {
		h = h.Clone()
		if rule.DropSetCookies(h); changes&traffic.DropCookies != 0 {
			delete(h, "Set-Cookie")
		}
	}
	return upstream.Try(o, name, &rule, status, h)
}

func (m *meter) needsOfBody(why mirror.Reason, length int64) (needs traffic.Settings) {
	maxBody, unknown := int64(m.setup.MaxBody), length < 0 && why == mirror.ReasonSize
	if maxBody > 0 && (length > maxBody || unknown) {
		needs |= traffic.MaxBody
	}
	lacksDisk := unknown && maxBody == 0 && m.setup.bodies.Dir == ""
	if lacksDisk || length > max(bodies.Short, m.setup.bodies.Largest(true)) {
		needs |= traffic.Disk
	}
	return needs
}

// variantWith returns a digest of what the name of the request would have besides its URL.
func (m *meter) variantWith(needs traffic.Settings) uint64 {
	sum, _ := m.upload.digest()
	dropsCookies := needs&(traffic.DropCookies|traffic.SeparateCredentials|traffic.PrivateCredentials) == traffic.DropCookies
	return sum + m.fieldsDigest(func(f mirror.Field) bool { return !dropsCookies || f.Name != "Cookie" })
}

// fieldsDigest covers the chosen fields that may be part of a name, in any order.
func (m *meter) fieldsDigest(chosen func(mirror.Field) bool) (sum uint64) {
	for _, f := range m.request.fields {
		if role := m.setup.RoleOf(f); role != mirror.RoleHarmless && role != mirror.RoleHandled && chosen(f) {
			sum += maphash.Comparable(m.server.headers.seed, [...]string{f.Name, f.Value})
		}
	}
	return sum
}

// otherCredential returns the name of the first header with a credential that is no cookie, or "".
func (s *setup) otherCredential(fields mirror.Fields) string {
	for _, f := range fields {
		if f.Name != "Cookie" && s.RoleOf(f) == mirror.RoleCredential {
			_, header := mirror.MarkOf(f)
			return header.Name
		}
	}
	return ""
}

func (s *setup) hasOnlyCookies(fields mirror.Fields) bool {
	return fields.Get("Cookie") != "" && s.otherCredential(fields) == ""
}

// maxCookies bounds the names of cookies that are shown.
const maxCookies = 4

// credentialNames says where the request has its credential, without any value.
func (m *meter) credentialNames() string {
	if !m.setup.hasOnlyCookies(m.request.fields) {
		return strings.Clone(m.setup.otherCredential(m.request.fields))
	}
	var names []string
	for pair := range strings.SplitSeq(m.request.get("Cookie"), ";") {
		if name, value, _ := strings.Cut(trim(pair), "="); strings.Trim(value, "=") != "" && len(names) < maxCookies {
			names = append(names, name[:min(len(name), longestNoted)])
		}
	}
	return strings.TrimSuffix("Cookie: "+strings.Join(names, ", "), ": ")
}

// maxCloneRequest bounds the unpacked bytes that are read of a request.
const maxCloneRequest = 1 << 20

// readsGit reports whether the request asks for the references or the objects of a repository.
func (r *request) readsGit() bool { return strings.HasSuffix(r.target, "git-upload-pack") }

// cloneDigest returns [traffic.Details.Clone] for a request of git.
func (m *meter) cloneDigest() uint64 {
	body := m.content
	if unpacked, err := gzip.NewReader(bytes.NewReader(body)); err == nil {
		body, _ = io.ReadAll(io.LimitReader(unpacked, maxCloneRequest)) // a part of it serves as well
	}
	const lengthDigits = 4 // begin each line, and count themselves
	seed, sum, wants := m.server.headers.seed, uint64(0), false
	for len(body) >= lengthDigits {
		length, _ := strconv.ParseUint(asString(body[:lengthDigits]), 16, 16) // 0 if it is invalid
		end := min(max(int(length), lengthDigits), len(body))
		switch line := body[lengthDigits:end]; {
		case bytes.HasPrefix(line, []byte("have ")):
			return 0
		case bytes.HasPrefix(line, []byte("want ")):
			wants = true
		default:
			sum += maphash.Bytes(seed, line)
		}
		body = body[end:]
	}
	if !wants {
		return 0
	}
	return sum + m.fieldsDigest(mirror.IsHeader)
}

// maxSampledHeaders bounds the bytes of headers that the sample keeps for one read.
const maxSampledHeaders = 1 << 10

// sampledHeaders returns what a [mirror.Negotiation] needs to find the copies of the present read, unless its name shows all
// of that. unkeyed is [mirror.Head.Unkeyed] of the response.
func (m *meter) sampledHeaders(unkeyed []string) (none traffic.Headers) {
	if m.query.Name == "" || !mirror.NeedsTicket(m.query.Name) && len(unkeyed) == 0 {
		return none
	}
	fields, lines := m.request.fields, make([]byte, 0, maxSampledHeaders) // it stays on the stack
	if slices.Contains(unkeyed, "X-Forwarded-For") {
		fields = m.selectingFields(m.guest)
	}
	for _, f := range fields {
		role := m.setup.RoleOf(f)
		selects := role == mirror.RoleHarmless && slices.Contains(unkeyed, f.Name)
		if role != mirror.RoleVary && role != mirror.RoleHashed && !selects {
			continue
		}
		fits := len(lines)+len(f.Name)+len(f.Value)+len(":\n") <= maxSampledHeaders
		if !fits || !mirror.IsHeader(f) { // a body, or the mark of a handler, may have a secret
			return none
		}
		lines = traffic.AppendHeader(lines, f.Name, f.Value)
	}
	return traffic.InternHeaders(lines)
}

func (m *meter) viewsPage() bool {
	return m.setup != nil && m.setup.Website && m.request.reads() && m.request.asksForPage()
}

// mayFallBackOnStranger is false for the reads that no stranger's copy would answer, even if the mirror had them.
func (m *meter) mayFallBackOnStranger() bool {
	if m.setup == nil || !m.setup.Website || !m.request.reads() || !m.counted.IsRead() {
		return false
	}
	switch mirror.Reason(m.counted.Reason) {
	case reasonRule, reasonName, traffic.ReasonHandler:
		return false
	case reasonRequest:
		return m.query.Name != "" && !m.counted.Unmet
	}
	return m.setup.otherCredential(m.request.fields) == ""
}

// describeStrangersCopy tells the forecast what else an outage would look up for a read of a site.
func (c *conn) describeStrangersCopy(d *traffic.Details) {
	s := c.server
	if name, whyNone := c.strangersCopy(); name != "" {
		// The request may want another format than this node's copy has, or a fragment of it.
		if held := c.heldForStranger(name); !held.isResponse() || c.setup.FitOfStrangers(c.request.fields, held.Record) != variant.FitNone {
			d.StrangersCopy, d.WhyNoCopy = name, func() string { return s.stranger.Lack(s.digest(name)) }
		}
	} else if whyNone != "" && c.request.asksForPage() {
		d.WhyNoCopy = func() string { return whyNone }
	}
}
