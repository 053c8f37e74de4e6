package kafka

import (
	"errors"
	"io"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/edgecache/edgecache/internal/model/fault"
)

// refusals are the errors with which brokers refuse a login, or a right.
var refusals = []error{
	kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState,
	kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed,
}

// withCause marks an error with the cause that only this package can read from it. err may be nil.
func withCause(err error) error {
	switch {
	case slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) }):
		return fault.Mark(fault.Credential, err)
	case errors.Is(err, io.EOF):
		return fault.Mark(fault.ConnectionClosed, err)
	}
	return err
}
