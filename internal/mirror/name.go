package mirror

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"hash"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/registry"
)

// Headers are those of a client's request. A *fasthttp.RequestHeader has them.
type Headers interface {
	// PeekAll returns the lines of a header. They are valid until the next call.
	PeekAll(name string) [][]byte
}

// lines returns the lines of a header. fasthttp has one empty line for some headers
// that are absent, so an empty header counts as none.
func lines(h Headers, name string) [][]byte {
	all := h.PeekAll(name)
	if len(all) == 1 && len(all[0]) == 0 {
		return nil
	}
	return all
}

// AppendName appends the name of a request whose target has passed [CheckTarget], and
// is [Encoded]. It allocates only to grow dst.
//
//	GET /simple/demo/?a=1, Accept: text/html  →  simple/demo/?a=1#Accept=text%2Fhtml
//
// A request whose name fails [registry.CheckName] must pass. The name of one with a
// credential also needs [Signer.Append].
func (o *Options) AppendName(dst []byte, target string, h Headers) []byte {
	dst = append(append(dst, target[1:]...), '#')
	for _, name := range o.Vary {
		for i, line := range lines(h, name) {
			if i == 0 {
				dst = append(append(appendSeparator(dst), name...), '=')
			} else {
				dst = append(dst, ",%20"...)
			}
			dst = AppendEscaped(dst, bytes.Trim(line, " \t"), keptInValues)
		}
	}
	return dst
}

const (
	keptInValues  = "*+,;="
	credentialKey = "@" // no header has this name
	signatureSize = 16
)

func appendSeparator(name []byte) []byte {
	if name[len(name)-1] == '#' {
		return name
	}
	return append(name, '&')
}

// credentialHeaders are the request headers that say who a client is.
var credentialHeaders = [...]string{"Authorization", "Cookie"}

// IsCredential reports whether a header with this canonical name says who a client is.
func IsCredential(name string) bool { return slices.Contains(credentialHeaders[:], name) }

// HasCredential reports whether a request says who its client is.
func HasCredential(h Headers) bool {
	return slices.ContainsFunc(credentialHeaders[:], func(name string) bool { return lines(h, name) != nil })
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

// Append appends the HMAC of a request's credentials to the result of
// [Options.AppendName]. It allocates only to grow name.
func (s *Signer) Append(name []byte, h Headers) []byte {
	m := s.macs.Get().(*mac)
	defer s.macs.Put(m)
	m.Reset()
	for i, header := range credentialHeaders {
		for _, line := range lines(h, header) {
			m.Write(binary.BigEndian.AppendUint64(append(m.scratch[:0], byte(i)), uint64(len(line))))
			m.Write(line)
		}
	}
	return hex.AppendEncode(append(appendSeparator(name), credentialKey+"="...), m.Sum(m.scratch[:0])[:signatureSize])
}

// IsPrivate reports whether a name belongs to one credential.
func IsPrivate(name string) bool {
	_, variant, _ := strings.Cut(name, "#")
	return strings.Contains(variant, credentialKey)
}

// A Request is what a name says.
type Request struct {
	Target  string
	Header  http.Header // only those of Options.Vary
	Private bool        // the credential is in the ticket
}

var errForeignName = errors.New("no request to this mirror has this name; the keys vary and credentials must be equal on all nodes")

// ParseName returns the request that has this name. Names also come from other
// nodes and from the disk, so it refuses each that [Options.AppendName] and
// [Signer.Append] would not make with these options.
func (o *Options) ParseName(name string) (Request, error) {
	path, variant, marked := strings.Cut(name, "#")
	r := Request{Target: "/" + path, Header: http.Header{}}
	if err := errors.Join(registry.CheckName(name), CheckTarget(r.Target)); err != nil {
		return Request{}, err
	}
	if !marked || Encoded(r.Target) != r.Target {
		return Request{}, errForeignName
	}
	if variant == "" {
		return r, nil
	}
	left := o.Vary
	for pair := range strings.SplitSeq(variant, "&") {
		header, text, paired := strings.Cut(pair, "=")
		value, err := url.PathUnescape(text)
		at := slices.Index(left, header)
		switch {
		case !paired || err != nil || r.Private || string(AppendEscaped(nil, value, keptInValues)) != text:
			return Request{}, errForeignName
		case header == credentialKey && o.Credentials == CredentialsSeparate && len(text) == 2*signatureSize:
			r.Private = true
		case at >= 0 && httpguts.ValidHeaderFieldValue(value):
			r.Header[header], left = []string{value}, left[at+1:]
		default:
			return Request{}, errForeignName
		}
	}
	return r, nil
}
