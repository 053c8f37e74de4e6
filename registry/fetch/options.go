// Package fetch is the HTTP client of the adapters. It makes conditional GETs,
// limits the size of answers, tries the addresses of a registry in order, and
// distinguishes a name that does not exist from an outage.
package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

const defaultMaxBytes = 32 << 20

// TLS has a client's TLS settings. All its fields are optional strings:
//
//   - CA is a PEM file with certificate authorities. It is read once.
//   - CAMode says whether these "replace" those of the system, which is the
//     default, or "add" to them.
//   - Cert and Key are the PEM files of a client certificate. They are read at each
//     handshake, so that they can be renewed in place.
//   - ServerName is the name in the server's certificate, if that is not its host.
type TLS outbound.TLS

// Options configure a Client.
type Options struct {
	Registry string            // name of the registry, for errors
	Address  []string          // base URLs; they are tried in order, beginning with the last one that worked
	Servers  *outbound.Servers // chooses among Address, and has as many; nil: the client shares that choice with nobody
	TLS      TLS
	Config   *certs.Client                         // in place of TLS, for settings that are not in files; nil: none
	Proxy    func(*http.Request) (*url.URL, error) // nil: as the environment says
	MaxBytes int64                                 // of one body after decompression; 0: 32 MiB
	MaxConns int                                   // connections to one address, whether in use or idle; 0: unlimited
	Header   func(http.Header)                     // sets the credentials of each request; nil: none
	// Plain sends the requests to http:// addresses. Several clients can have
	// the same one to share connections. If it is nil, the client has
	// connections of its own. See [Plain].
	Plain http.RoundTripper
	// Transport makes all requests, in place of connections of the client's
	// own. It also decides where redirects may lead, because the client then
	// follows them to other origins, too. It must keep the credentials of
	// Header from getting there. Without a Transport, the client follows
	// redirects within the same origin only. See [Guarded].
	Transport http.RoundTripper
	// Wrap returns what makes the requests through the client's own connections, such
	// as a login. It does not apply to Transport. nil: nothing is in between.
	Wrap func(http.RoundTripper) http.RoundTripper
	// Final reports whether every address would answer with the same error. If
	// it is nil, the client tries the next address after a 429 and after a
	// status from 500 on.
	Final func(status int, said string) bool
	// Explain takes the reason out of the body of an error, so that its text has
	// that reason in full. If it is nil or returns "", the text has the beginning
	// of the body.
	Explain func(body []byte) string
	Trace   registry.Trace
	Inject  func(ctx context.Context, h http.Header) // adds trace headers; nil: none
	Logger  *slog.Logger                             // nil: discard
}

// A Request is one GET, or one POST of a form, below the base URL.
type Request struct {
	// Path is escaped, begins with a slash, and may have a query. It may also
	// be an absolute URL with the origin of one of the addresses. Then only
	// that address is asked.
	Path               string
	Query              url.Values // added to the query of Path
	Form               url.Values // if it is not nil, the request is a POST of this form
	Header             http.Header
	ETag, LastModified string        // they make the request conditional
	Timeout            time.Duration // for all addresses together; 0: only ctx bounds the request
	// LongPoll says that the registry may delay its answer on purpose. The
	// first address that accepts a connection then gets the whole Timeout.
	// Otherwise each address gets an equal share.
	LongPoll bool
	// Exists says that the path is not that of a name, but of something that
	// every such registry has, like its list. Status 404 or 410 is then a
	// failure, after which the next address is asked.
	Exists bool
	// Check says why an answer with status 200 is not one of the registry, such as
	// the error page of a proxy. Get then asks the next address. nil: all are.
	Check func(*Response) error
	Name  string // of the service, for traces; may be empty
	// Scan reads the body of an answer with status 200 as it comes, so that the Response has none.
	// It runs once for each address that is asked. Get fails if a read of Scan has failed.
	Scan func(body io.Reader)
}

// A Response is an answer with status 200 and its whole body. A Response beside
// an error (status 304, 404 or 410) has no body.
type Response struct {
	Status       int
	Header       http.Header
	Body         []byte // owned by the caller
	MediaType    string // Content-Type without parameters
	ETag         string
	LastModified string
	Wishes       registry.Freshness // from Cache-Control
	Evidence     registry.Evidence  // when the registry confirmed the answer; whoever keeps or shares the answer attests this with it
	Address      string             // the base URL that answered, without credentials
	URL          string             // the URL after redirects, without credentials
}

func (o Options) withDefaults() Options {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.MaxBytes = cmp.Or(o.MaxBytes, defaultMaxBytes)
	return o
}

// Validate returns all mistakes at once. Each begins with its configuration
// key. Validate also reads the files that TLS names.
func (o Options) Validate() error {
	_, addrErr := parseAddresses(o.Address)
	_, tlsErr := o.TLS.Load(nil)
	var capErr error
	if o.MaxBytes < 0 {
		capErr = fmt.Errorf("max_bytes: %d is negative", o.MaxBytes)
	}
	return errors.Join(addrErr, tlsErr, capErr)
}

// An address is a parsed base URL. Its credentials are in user, and no longer
// in url.
type address struct {
	url  *url.URL
	user *url.Userinfo
}

func parseAddresses(list []string) ([]address, error) {
	if len(list) == 0 {
		return nil, errors.New("address: missing; a base URL like http://127.0.0.1:8500 expected")
	}
	var out []address
	var errs []error
	for _, s := range list {
		a, err := parseAddress(s)
		if err != nil {
			errs = append(errs, fmt.Errorf("address: %w", err))
			continue
		}
		out = append(out, a)
	}
	return out, errors.Join(errs...)
}

func parseAddress(s string) (address, error) {
	u, err := url.Parse(s)
	if err != nil {
		// The error of url.Parse quotes the URL, which may contain a password.
		return address{}, errors.New("not a URL; one like http://127.0.0.1:8500 expected")
	}
	switch {
	case u.Scheme != "http" && u.Scheme != "https":
		return address{}, fmt.Errorf("%q: scheme http:// or https:// expected", textfile.WithoutLogin(s))
	case u.Hostname() == "":
		return address{}, fmt.Errorf("%q has no host", textfile.WithoutLogin(s))
	case u.RawQuery != "" || u.ForceQuery || u.Fragment != "":
		return address{}, fmt.Errorf("%q: a base URL without query and fragment expected", textfile.WithoutLogin(s))
	}
	a := address{url: u, user: u.User}
	u.User = nil
	u.RawPath = strings.TrimRight(u.EscapedPath(), "/")
	u.Path, err = url.PathUnescape(u.RawPath)
	return a, err
}

// Load returns settings that follow the files, for connections that are not
// made by a [Client]. The logger may be nil.
func (t TLS) Load(logger *slog.Logger) (certs.Client, error) {
	return outbound.TLS(t).Load(outbound.CAReplace, logger)
}
