package fault

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"net"
	"slices"
	"syscall"

	"github.com/edgecache/edgecache/registry"
)

// These are the causes for which a server gives no usable answer.
const (
	Unknown Cause = ""

	ConnectionRefused Cause = "connection_refused"
	ConnectionClosed  Cause = "connection_closed"
	NoRoute           Cause = "no_route"
	DNS               Cause = "dns"
	Timeout           Cause = "timeout"

	NoTLS              Cause = "no_tls"
	UnknownAuthority   Cause = "unknown_authority"
	CertificateExpired Cause = "certificate_expired"
	CertificateHost    Cause = "certificate_host"
	ClientCertificate  Cause = "client_certificate"

	Credential        Cause = "credential"         // the node's login is wrong, or lacks a right
	MembersCredential Cause = "members_credential" // on a leaf: the login of the members is wrong

	NotFound    Cause = "not_found"
	BadRequest  Cause = "bad_request"
	Throttled   Cause = "throttled"
	ServerError Cause = "server_error"
	NotJSON     Cause = "not_json"
	Unreadable  Cause = "unreadable"
	TooLarge    Cause = "too_large"
	File        Cause = "file"   // a file on this machine cannot be read
	Plugin      Cause = "plugin" // the adapter is a plugin, and fails although the registry has reported no error
)

// IsUnconnected reports whether a cause says that no connection could be made or kept.
func IsUnconnected(cause Cause) bool {
	return slices.Contains([]Cause{ConnectionRefused, ConnectionClosed, NoRoute, DNS}, cause)
}

// A Reason is what remains of an error. The zero value says that there was none.
type Reason struct {
	Cause Cause
	Text  string // without secrets
}

func (r Reason) isSet() bool { return r.Text != "" }

func (r Reason) isRefusal() bool { return r.Cause == Credential || r.Cause == MembersCredential }

// Mark gives an error a cause that only its maker knows. The text stays the same.
func Mark(cause Cause, err error) error { return &marked{error: err, cause: cause} }

type marked struct {
	error
	cause Cause
}

func (m *marked) Unwrap() error { return m.error }

// CauseOf classifies the error of a call to a server. The status of an answer comes before
// all that the text says, because the answer may quote any error of the server's own.
func CauseOf(err error) Cause {
	var call registry.UpstreamError
	if up, ok := errors.AsType[*registry.UpstreamError](err); ok {
		call = *up
	}
	cause := OfStatus(call.Status)
	m, isMarked := errors.AsType[*marked](err)
	if isMarked {
		cause = m.cause
	}
	switch {
	case cause == Unreadable && causeIn(err.Error()) == NotJSON:
		return NotJSON
	case isMarked || call.Status != 0:
		return cause
	}
	cause = ofConnection(err)
	if cause == Unknown {
		cause = causeIn(err.Error())
	}
	if cause == Unknown && (call.Timeout || timedOut(err)) { // last, because gRPC retries any failure until the deadline
		return Timeout
	}
	return cause
}

// Refuses reports whether a source throttles the node, or does not know its credentials.
func Refuses(err *registry.UpstreamError) bool {
	return err.Status == 429 || err.Status == 401 || err.RetryAfter > 0
}

// IsNameStatus reports whether an HTTP status may concern one name alone. Some concern the whole
// source: refused credentials, too many requests, and those with which gateways report that it cannot be reached.
func IsNameStatus(status int) bool {
	return !slices.Contains([]int{401, 403, 429, 502, 503, 504}, status)
}

// OfStatus returns why an answer with an HTTP status was of no use.
func OfStatus(status int) Cause {
	switch status {
	case 200:
		return Unreadable
	case 400, 405, 406, 415, 422:
		return BadRequest
	case 401, 403:
		return Credential
	case 404:
		return NotFound
	case 429:
		return Throttled
	}
	if status >= 500 {
		return ServerError
	}
	return Unknown
}

func ofConnection(err error) Cause {
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case is[*net.DNSError](err):
		return DNS
	case is[*fs.PathError](err):
		return File
	case errors.Is(err, syscall.ECONNREFUSED):
		return ConnectionRefused
	case errors.Is(err, syscall.ENETUNREACH), errors.Is(err, syscall.EHOSTUNREACH):
		return NoRoute
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return ConnectionClosed
	case is[x509.UnknownAuthorityError](err):
		return UnknownAuthority
	case is[x509.HostnameError](err):
		return CertificateHost
	case isInvalid && invalid.Reason == x509.Expired:
		return CertificateExpired
	case is[tls.RecordHeaderError](err):
		return NoTLS
	}
	return Unknown
}

func timedOut(err error) bool {
	network, ok := errors.AsType[net.Error](err)
	return ok && network.Timeout()
}

func is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}
