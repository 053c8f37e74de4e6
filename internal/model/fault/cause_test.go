package fault_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"syscall"
	"testing"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

// mute hides the text of an error, so that only its type can tell the cause.
type mute struct{ err error }

func (m mute) Error() string { return "failed" }
func (m mute) Unwrap() error { return m.err }

func TestTheCauseFollowsFromTheTypeOfAnError(t *testing.T) {
	for want, err := range map[fault.Cause]error{
		fault.ConnectionRefused:  syscall.ECONNREFUSED,
		fault.ConnectionClosed:   syscall.ECONNRESET,
		fault.NoRoute:            syscall.EHOSTUNREACH,
		fault.DNS:                &net.DNSError{IsTimeout: true},
		fault.Timeout:            context.DeadlineExceeded,
		fault.NoTLS:              tls.RecordHeaderError{},
		fault.UnknownAuthority:   x509.UnknownAuthorityError{},
		fault.CertificateHost:    x509.HostnameError{},
		fault.CertificateExpired: x509.CertificateInvalidError{Reason: x509.Expired},
		fault.File:               &fs.PathError{Err: fs.ErrPermission},
		fault.TooLarge:           fault.Mark(fault.TooLarge, errors.New("much")),
		fault.Unknown:            errors.New("something new"),
	} {
		if got := fault.CauseOf(&registry.UpstreamError{Registry: "authentication", Err: mute{err}}); got != want {
			t.Errorf("%T: %q, want %q", err, got, want)
		}
	}
}

func TestTheStatusCountsAndNotWhatTheAnswerQuotes(t *testing.T) {
	for status, want := range map[int]fault.Cause{
		200: fault.Unreadable, 302: fault.Unknown, 400: fault.BadRequest, 401: fault.Credential, 403: fault.Credential,
		404: fault.NotFound, 418: fault.Unknown, 429: fault.Throttled, 503: fault.ServerError,
	} {
		err := fmt.Errorf("list: %w", &registry.UpstreamError{Status: status, Err: errors.New("database: connection refused")})
		if got := fault.CauseOf(err); got != want {
			t.Errorf("%d: %q, want %q", status, got, want)
		}
	}
}
