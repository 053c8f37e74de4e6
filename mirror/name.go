package mirror

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"hash"
	"net/url"
	"slices"
	"strings"
	"sync"
	"unsafe"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/registry"
)

// AppendName appends the name of a request whose target has passed [CheckTarget], and
// is [Encoded]. It allocates only to grow dst.
//
//	GET /simple/demo/?a=1, Accept: text/html  →  simple/demo/?a=1#Accept=text%2Fhtml
//
// [AppendHead], [AppendPlain] and [AppendSelection] may follow, and then [Options.AppendDigest] or, for a request with a credential,
// [Signer.Append] must. A request whose name fails [registry.CheckName] must pass.
func (o *Options) AppendName(dst []byte, target string, h Fields) []byte {
	dst = append(append(dst, target[1:]...), '#')
	for _, name := range o.Vary {
		lines := make([]string, 0, usualRanges)
		for _, f := range h {
			if f.Name == name && f.Value != "" {
				lines = append(lines, f.Value)
			}
		}
		switch {
		case len(lines) == 0:
		case name == "Accept" && !o.Former:
			dst = appendAccept(dst, lines)
		default:
			dst = appendPair(dst, name, lines)
		}
	}
	if len(o.IdentityHeaders) > 0 {
		dst = appendTokenKeys(dst, h)
	}
	return dst
}

// NameOf returns the whole name of a request without a credential, or "" if it can have none. It sorts h.
func (o *Options) NameOf(target string, h Fields) string {
	return string(o.NameInto(make([]byte, 0, 256), target, h))
}

// NameInto is [Options.NameOf] that overwrites a buffer. For a usual target it allocates only to grow that.
func (o *Options) NameInto(buffer []byte, target string, h Fields) []byte {
	isValid := func(name []byte) bool {
		return registry.CheckName(unsafe.String(unsafe.SliceData(name), len(name))) == nil
	}
	name := o.AppendDigest(o.AppendName(buffer[:0], target, h), h)
	fits := isValid(name)
	if hasSecret := HasSecret(target); hasSecret && fits || !hasSecret && !fits {
		name = o.AppendDigest(o.AppendName(name[:0], Abbreviated(target), h), h)
		fits = isValid(name)
	}
	if !fits {
		return name[:0]
	}
	return name
}

// appendPair appends the values of a header to a name, if there are any.
func appendPair(dst []byte, header string, values []string) []byte {
	for i, value := range values {
		if i == 0 {
			dst = append(append(appendSeparator(dst), header...), '=')
		} else {
			dst = append(dst, ",%20"...)
		}
		dst = AppendEscaped(dst, value, keptInValues)
	}
	return dst
}

const (
	keptInValues  = "*+,;="
	headPair      = "method=HEAD"
	plainPair     = "Accept-Encoding=identity"
	signedKey     = "signed"   // see [appendTokenKeys]; the names of headers have a capital
	headersKey    = ":headers" // no header has this name, nor the next two
	selectionKey  = ":vary"
	credentialKey = "@"
	commonKey     = "@all" // of a credential's digest that is the same on all nodes
	signatureSize = 16
)

// AppendHead makes a name that of the answer to a HEAD, which has no body. Nodes up to 0.7 refuse to fetch such a
// name, and take it for no variant of any request.
func AppendHead(name []byte) []byte { return append(appendSeparator(name), headPair...) }

// AppendPlain makes a name that of the response for clients without gzip. It is needed only
// if the origin has packed the response of the name itself.
func AppendPlain(name []byte) []byte { return append(appendSeparator(name), plainPair...) }

// IsPlain reports whether a name has been through [AppendPlain].
func IsPlain(name string) bool {
	before, ok := strings.CutSuffix(Spelling(name), plainPair)
	return ok && (strings.HasSuffix(before, "#") || strings.HasSuffix(before, "&"))
}

// AppendDigest appends a digest of a request's hashed headers to its name, if it has any. The
// digest is the same on all nodes. AppendDigest sorts h, and allocates only to grow name.
func (o *Options) AppendDigest(name []byte, h Fields) []byte {
	if o.First(RoleHashed, h) == "" {
		return name
	}
	text := o.appendHidden(append(name, '\n'), h)
	sum := sha256.Sum256(text)
	return hex.AppendEncode(append(appendSeparator(text[:len(name)]), headersKey+"="...), sum[:signatureSize])
}

// appendHidden appends the headers that are part of a name although it must not show them,
// apart from Authorization and Cookie. It sorts h, because the order of headers means nothing.
func (o *Options) appendHidden(dst []byte, h Fields) []byte {
	h.Sort()
	identities := h.Identities()
	for _, f := range h {
		switch role := o.RoleOf(f); {
		case f.Name == contentField && h.hasKey():
			dst = appendLine(dst, Field{Name: contentField})
		case role == RoleHashed && f.Name == "Forwarded" && !o.Former:
			dst = append(appendWithoutAddresses(append(dst, "Forwarded:"...), f.Value), '\n')
		case f.Name == directiveField && strings.HasPrefix(f.Value, string(markIdentity)):
			withoutKeys, _, _ := strings.Cut(f.Value, ":")
			dst = appendLine(dst, Field{Name: f.Name, Value: withoutKeys})
		case role == RoleHashed && slices.Contains(identities, f.Name):
			dst = appendLine(dst, Field{Name: f.Name, Value: userOf(f.Value)})
		case role == RoleHashed, role == RoleCredential && !IsCredential(f.Name):
			dst = appendLine(dst, f)
		}
	}
	return dst
}

// hashes reports whether a name ends with the digest of these headers.
func (o *Options) hashes(name string, h Fields) bool {
	path, variant, _ := strings.Cut(name, "#")
	shown, _, _ := strings.Cut(variant, headersKey)
	return string(o.AppendDigest([]byte(path+"#"+strings.TrimSuffix(shown, "&")), h)) == name
}

func appendSeparator(name []byte) []byte {
	if name[len(name)-1] == '#' {
		return name
	}
	return append(name, '&')
}

// A Signer turns credentials into the ends of names. Operators see names, and could
// guess a password from a plain hash. It is safe for concurrent use.
type Signer struct{ macs sync.Pool }

type mac struct {
	hash.Hash
	scratch [sha256.Size]byte
}

// NewSigner returns a signer with a secret key of the node. Entries for credentials
// are found after a restart only if the key is the same.
func NewSigner(key []byte) *Signer {
	key = bytes.Clone(key)
	return &Signer{macs: sync.Pool{New: func() any { return &mac{Hash: hmac.New(sha256.New, key)} }}}
}

// commonSigner has no key, because nodes share no secret. So [Shown] hides its digests.
var commonSigner = NewSigner(nil)

// Append appends the HMAC of a request's credentials and hashed headers to its name. It sorts
// h, and allocates only to grow name. Without [CredentialsSeparate], s may be nil.
func (s *Signer) Append(name []byte, o *Options, h Fields) []byte {
	key := credentialKey + "="
	if o.Credentials != CredentialsSeparate {
		s, key = commonSigner, commonKey+"="
	}
	m := s.macs.Get().(*mac)
	defer s.macs.Put(m)
	m.Reset()
	text := name
	for i, header := range credentialHeaders {
		for _, f := range h {
			if f.Name == header && f.Value != "" {
				if id := SigningKey(f.Value); id != "" && h.Marked(MarkLogin, header) { // the mark stands for the secret
					f.Value = id
				}
				text = append(binary.BigEndian.AppendUint64(append(text, byte(i)), uint64(len(f.Value))), f.Value...)
			}
		}
	}
	text = o.appendHidden(text, h)
	m.Write(text[len(name):])
	return hex.AppendEncode(append(appendSeparator(text[:len(name)]), key...), m.Sum(m.scratch[:0])[:signatureSize])
}

// HasHeaders reports whether a name has a digest of headers. All nodes share its entry.
func HasHeaders(name string) bool {
	_, variant, _ := strings.Cut(name, "#")
	return strings.Contains(variant, headersKey)
}

// NeedsTicket reports whether a name hides a part of its request, so that only a lookup with a
// [Ticket] can fetch it.
func NeedsTicket(name string) bool { return Spelling(name) != name || IsAbbreviated(name) }

// Spelling returns a name without its digests: the URL, and the headers that the name shows.
func Spelling(name string) string {
	_, variant, _ := strings.Cut(name, "#")
	at := indexEither(variant, ':', credentialKey[0]) // values have these bytes escaped
	if at < 0 {
		return name
	}
	return strings.TrimSuffix(name[:len(name)-len(variant)+at], "&")
}

// indexEither is [strings.IndexAny] for two bytes, and several times as fast.
func indexEither(s string, a, b byte) int {
	at := strings.IndexByte(s, a)
	if at >= 0 {
		s = s[:at]
	}
	if earlier := strings.IndexByte(s, b); earlier >= 0 {
		return earlier
	}
	return at
}

// AfterDigests returns the least name above one that does not only have other digests.
func AfterDigests(name string) string {
	if spelling := Spelling(name); spelling != name {
		return string(append(appendSeparator([]byte(spelling)), credentialKey[0]+1))
	}
	return name + " "
}

// IsPrivate reports whether a name belongs to one credential.
func IsPrivate(name string) bool {
	_, variant, _ := strings.Cut(name, "#")
	return strings.Contains(variant, credentialKey)
}

// IsLocal reports whether a name belongs to one credential and has the HMAC of one node. No other node gets its record.
func IsLocal(name string) bool { return IsPrivate(name) && commonDigestAt(name) < 0 }

// The Cache API of a handler stores responses among the entries of its mirror. Their names begin with the path and
// the query of their keys, so purges reach them. No request has such a name, so nothing ever fetches one:
//
//	/a?b=1  →  a?b=1#:put=5c1d…
const PutKey = ":put="

// IsPut reports whether a name has [PutKey]. No other node gets its record.
func IsPut(name string) bool {
	_, variant, _ := strings.Cut(name, "#")
	return strings.Contains(variant, PutKey)
}

// commonDigestAt returns where the digest after commonKey begins in a name or a prefix, or -1.
func commonDigestAt(name string) int {
	url, variant, _ := strings.Cut(name, "#")
	at := strings.Index(variant, commonKey+"=")
	if at < 0 {
		return -1
	}
	return len(url+"#") + at + len(commonKey+"=")
}

// Proves reports whether the ticket in ctx has the credential to which a name belongs. Only then may
// another node have the name fetched, or a leaf get its record.
func (o *Options) Proves(ctx context.Context, name string) bool {
	t, at := o.TicketOf(ctx, name), commonDigestAt(name)
	if t == nil || at < 0 || o.Credentials == CredentialsSeparate {
		return false
	}
	if o.Credentials != CredentialsPrivate && o.ClientCredential(t.fields) != "" {
		return false
	}
	signed := commonSigner.Append([]byte("#"), o, slices.Clone(t.fields))
	return hmac.Equal(signed[commonDigestAt(string(signed)):], []byte(name[at:]))
}

// A Request is what a name says.
type Request struct {
	Target  string // if the name is abbreviated, only the ticket has the query
	Header  Fields // those that the name shows
	Private bool   // the credential is in the ticket
	Head    bool   // see [AppendHead]
}

var errForeignName = errors.New("no request to this mirror has this name; the keys vary and credentials must be equal on all nodes")

// ParseName returns the request that has this name. Names also come from other
// nodes and from the disk, so it refuses each that no request would get with these options.
func (o *Options) ParseName(name string) (Request, error) {
	path, variant, marked := strings.Cut(name, "#")
	r := Request{Target: withoutSpaces("/" + path)}
	if err := errors.Join(registry.CheckName(name), CheckTarget(r.Target)); err != nil {
		return Request{}, err
	}
	if !marked || Encoded(r.Target) != r.Target {
		return Request{}, errForeignName
	}
	if variant == "" {
		return r, nil
	}
	left, ended := o.Vary, false
	for pair := range strings.SplitSeq(variant, "&") {
		header, text, paired := strings.Cut(pair, "=")
		value, err := url.PathUnescape(text)
		at := slices.Index(left, header)
		switch {
		case !paired || err != nil || ended || string(AppendEscaped(nil, value, keptInValues)) != text:
			return Request{}, errForeignName
		case header == credentialKey && o.Credentials == CredentialsSeparate && len(text) == 2*signatureSize,
			header == commonKey && o.Credentials != CredentialsSeparate && len(text) == 2*signatureSize:
			r.Private, ended = true, true
		case header == headersKey && len(text) == 2*signatureSize:
			ended = true
		case header == signedKey, header == selectionKey && len(text) == 2*signatureSize:
			left = nil
		case pair == headPair && !r.Head:
			r.Head, left = true, nil
		case pair == plainPair && !r.Header.Has(header):
			r.Header, left = append(r.Header, Field{Name: header, Value: value}), nil
		case at >= 0 && httpguts.ValidHeaderFieldValue(value):
			r.Header, left = append(r.Header, Field{Name: header, Value: value}), left[at+1:]
		default:
			return Request{}, errForeignName
		}
	}
	return r, nil
}
