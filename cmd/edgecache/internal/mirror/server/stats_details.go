package server

import (
	"hash/maphash"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/mirror/upstream"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/bodies"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/registry"
)

// The forecast advises a setting only if that would have helped. This file tries the settings on a
// request and its response, and runs only for the requests that the forecast's sample takes.

// describeStored notes the content of a response, so that the forecast can tell whether a part of its name has mattered.
func (c *conn) describeStored(d *traffic.Details, h *head, rec *registry.Record) {
	if c.readsGit() && h.Status == http.StatusOK {
		if d.Clone = c.cloneDigest(); d.Clone == 0 {
			d.References = maphash.Bytes(c.server.headers.seed, rec.Document)
		}
	}
	if !c.request.reads() || h.Status != http.StatusOK {
		return
	}
	if c.query.Private && c.lacksRegistry() {
		d.Needs = traffic.ContainerRegistry
	}
	mayBeList := c.setup.MayBeList(rec.Key.Name) // the forecast must see each change of one
	switch seed, size := c.server.headers.seed, len(rec.Document); {
	case size > 0 && (size <= mirror.MaxContent || mayBeList && h.ETag == ""):
		d.Content = maphash.Bytes(seed, rec.Document)
	case h.ETag != "":
		d.Content = maphash.String(seed, h.ETag)
	case mayBeList && h.lastModified != "":
		d.Content = maphash.String(seed, h.lastModified)
	}
}

// describePassed notes with which settings the cache would have stored a response that has passed.
func (c *conn) describePassed(d *traffic.Details, resp *http.Response) {
	why := mirror.Reason(c.counted.Reason)
	if why == reasonCredentials {
		d.Credential = c.credentialNames()
	}
	d.Probe = resp.StatusCode == http.StatusUnauthorized || resp.StatusCode == http.StatusNotFound || resp.StatusCode == http.StatusGone
	d.Absent = c.setup.Website && d.Probe && resp.StatusCode != http.StatusUnauthorized
	if c.readsGit() {
		d.Clone = c.cloneDigest()
	}
	if !c.lacksRegistry() { // that setting follows every redirect
		c.notePassedDetour(why, resp)
	}
	needs, ok := c.needsOfRequest(why)
	if !ok {
		return
	}
	isLogin := d.Private || why == mirror.ReasonPrivate || resp.StatusCode == http.StatusUnauthorized
	if c.lacksRegistry() && (isLogin || mirror.IsRedirect(resp.StatusCode)) {
		d.Needs = needs | traffic.ContainerRegistry // all clients would share the copy, whatever their tokens are
		return
	}
	if more, ok := c.needsOfResponse(resp); ok {
		d.Needs = needs | more | c.needsOfBody(why, resp.ContentLength)
		d.Variant = c.variantWith(d.Needs)
	}
}

// needsOfRequest returns false if no setting would make the request a read with a name.
func (c *conn) needsOfRequest(why mirror.Reason) (needs traffic.Settings, ok bool) {
	r := &c.request
	if c.setup.Rule(r.target).Pass {
		needs |= traffic.RemovePass
	}
	if r.method == http.MethodPost && !c.queries() {
		_, fits := c.upload.digest()
		return needs | traffic.CachePost, fits
	}
	unnamed := why == reasonRequest || why == reasonName || r.signsMoreThanItsURL()
	asksForToken := strings.Contains(r.target, "scope=repository") // the client of a container registry needs a new one
	return needs, (r.reads() || c.queries()) && !unnamed && !asksForToken
}

// lacksRegistry reports whether the request is for a container registry that the mirror does not know as one.
func (c *conn) lacksRegistry() bool {
	changed := mirror.Options{ContainerRegistry: true}
	return !c.setup.ContainerRegistry && c.setup.Auth == nil && c.request.reads() && changed.IsOfRegistry(c.request.target)
}

// needsOfResponse returns the first set of changes with which the response would be kept. Those that store less come first.
func (c *conn) needsOfResponse(resp *http.Response) (traffic.Settings, bool) {
	status := resp.StatusCode
	if status == http.StatusNotModified || status == http.StatusPartialContent { // a fetch would bring all
		status = http.StatusOK
	}
	if status >= http.StatusBadRequest || c.request.method == http.MethodPost && status != http.StatusOK {
		return 0, false
	}
	// Only a response that may be served to all as it is can do without the cookies, or users would lose their logins.
	if c.hasOnlyCookies() && !httpguts.HeaderValuesContainsToken(resp.Header["Vary"], "Cookie") {
		if kept, ttl := c.try(0, false, status, resp.Header); kept && ttl > 0 {
			return traffic.DropCookies, true
		}
	}
	if c.setup.Website && c.hasOnlyCookies() { // with copies for each cookie, its users would lose the public ones
		return 0, false
	}
	personal := c.setup.First(mirror.RoleCredential, c.request.fields) != ""
	if !personal && c.lacksContentRule(status, resp.Header) {
		return traffic.ContentFile, true
	}
	for _, ofRule := range []traffic.Settings{0, traffic.OverrideNoStore, traffic.DropCookies, traffic.OverrideNoStore | traffic.DropCookies} {
		for _, ofMirror := range []traffic.Settings{0, traffic.StorePrivate, traffic.SeparateCredentials, traffic.PrivateCredentials} {
			if kept, _ := c.try(ofRule|ofMirror, personal, status, resp.Header); kept {
				sharesTokens := c.viewsPage() && ofRule != 0 // all visitors would get the forms of one
				return ofRule | ofMirror, !sharesTokens
			}
		}
	}
	return 0, false
}

// lacksContentRule reports whether an anonymous response says private or no-store, and the key `content` would have it kept.
func (c *conn) lacksContentRule(status int, h http.Header) bool {
	cc := headers.ParseCacheControl(h["Cache-Control"])
	forbidden := cc.Private || cc.NoStore
	// A private page often has a token for its forms, so it gets no such advice.
	if !forbidden || c.setup.own || strings.Contains(h.Get("Content-Type"), "html") {
		return false
	}
	without, _ := c.try(0, false, status, h)
	with, _ := c.try(traffic.ContentFile, false, status, h)
	return with && !without
}

// try is [upstream.Try] after some changes. personal says that the request has a credential.
func (c *conn) try(changes traffic.Settings, personal bool, status int, h http.Header) (kept bool, ttl time.Duration) {
	o, rule, name := c.setup.Options, *c.setup.Rule(c.request.target), c.request.target[1:]+"#"
	o.StorePrivate = o.StorePrivate || changes&(traffic.StorePrivate|traffic.PrivateCredentials) != 0
	if changes&traffic.ContentFile != 0 { // this glob leaves out logins, and comes after any rule that says none
		o.Contents = append(slices.Clip(o.Contents), mirror.ContentRule{Path: "*", Kind: mirror.ContentFile})
	}
	switch {
	case changes&traffic.PrivateCredentials != 0:
		o.Credentials = mirror.CredentialsPrivate
	case changes&traffic.SeparateCredentials == 0:
	case c.setup.own || o.IsOfRegistry(c.request.target):
		return false, 0
	default:
		o.Credentials = mirror.CredentialsSeparate
	}
	if personal {
		if name += "@"; o.Credentials == mirror.CredentialsPass || c.setup.leaf && o.Credentials == mirror.CredentialsSeparate {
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

func (c *conn) needsOfBody(why mirror.Reason, length int64) (needs traffic.Settings) {
	most, unknown := int64(c.setup.MaxBody), length < 0 && why == mirror.ReasonSize
	if most > 0 && (length > most || unknown) {
		needs |= traffic.MaxBody
	}
	lacksDisk := unknown && most == 0 && c.setup.bodies.Dir == ""
	if lacksDisk || length > max(bodies.Short, c.setup.bodies.Largest(true)) {
		needs |= traffic.Disk
	}
	return needs
}

// variantWith returns a digest of what the name of the request would have besides its URL.
func (c *conn) variantWith(needs traffic.Settings) uint64 {
	sum, _ := c.upload.digest()
	dropsCookies := needs&(traffic.DropCookies|traffic.SeparateCredentials|traffic.PrivateCredentials) == traffic.DropCookies
	for _, f := range c.request.fields {
		role := c.setup.RoleOf(f)
		if role != mirror.RoleHarmless && role != mirror.RoleHandled && !(dropsCookies && f.Name == "Cookie") {
			sum += maphash.Comparable(c.server.headers.seed, f) // the order of headers means nothing
		}
	}
	return sum
}

// otherCredential returns the name of the first header with a credential that is no cookie, or "".
func (c *conn) otherCredential() string {
	for _, f := range c.request.fields {
		if f.Name != "Cookie" && c.setup.RoleOf(f) == mirror.RoleCredential {
			_, header := f.Mark()
			return header.Name
		}
	}
	return ""
}

func (c *conn) hasOnlyCookies() bool {
	return c.request.get("Cookie") != "" && c.otherCredential() == ""
}

// mostCookies bounds the names of cookies that are shown.
const mostCookies = 4

// credentialNames says where the request has its credential, without any value.
func (c *conn) credentialNames() string {
	if !c.hasOnlyCookies() {
		return strings.Clone(c.otherCredential())
	}
	var names []string
	for pair := range strings.SplitSeq(c.request.get("Cookie"), ";") {
		if name, value, _ := strings.Cut(trim(pair), "="); strings.Trim(value, "=") != "" && len(names) < mostCookies {
			names = append(names, name[:min(len(name), longestNoted)])
		}
	}
	return strings.TrimSuffix("Cookie: "+strings.Join(names, ", "), ": ")
}
