package problem

import (
	"context"
	"errors"
	"fmt"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

// A Kind is a type of problem, with its status.
type Kind struct {
	err    error // the error that [Of] maps to this kind; nil: only handlers return it
	status int
	word   string
	title  string
}

// These are the kinds that handlers return themselves.
var (
	Unauthenticated  = Kind{nil, fasthttp.StatusUnauthorized, "unauthenticated", "Token missing or wrong"}
	Forbidden        = Kind{nil, fasthttp.StatusForbidden, "forbidden", "Not allowed"}
	NoSuchRoute      = Kind{face.ErrNoRoute, fasthttp.StatusNotFound, "no-such-route", "No such route"}
	MethodNotAllowed = Kind{nil, fasthttp.StatusMethodNotAllowed, "method", "Method not allowed"}
	TooLarge         = Kind{nil, fasthttp.StatusRequestEntityTooLarge, "too-large", "Body too large"}
	PathTooLong      = Kind{nil, fasthttp.StatusRequestURITooLong, "too-large", "Path too long"}
	HeadersTooLarge  = Kind{nil, fasthttp.StatusRequestHeaderFieldsTooLarge, "too-large", "Headers too large"}
	WrongMediaType   = Kind{nil, fasthttp.StatusUnsupportedMediaType, "media-type", "Body is not JSON"}
	BadConfig        = Kind{nil, fasthttp.StatusUnprocessableEntity, "bad-config", "Configuration refused"}
	RateLimited      = Kind{nil, fasthttp.StatusTooManyRequests, "rate-limited", "Too many requests"}
	SlowClient       = Kind{nil, fasthttp.StatusRequestTimeout, "bad-request", "Request took too long"}
	Internal         = Kind{nil, fasthttp.StatusInternalServerError, "internal", "Internal error"}
	NoMajority       = Kind{nil, fasthttp.StatusServiceUnavailable, "no-majority", "Applied, but not confirmed by a majority"}
	NotFound         = Kind{registry.ErrNotFound, fasthttp.StatusNotFound, "not-found", "No such name"}
	NoSuchMember     = Kind{nil, fasthttp.StatusNotFound, "not-found", "No such member"}
	NoSuchPlugin     = Kind{nil, fasthttp.StatusNotFound, "not-found", "No such plugin"}
	NoSuchRegistry   = Kind{registry.ErrNoRegistry, fasthttp.StatusNotFound, "no-such-registry", "No such registry"}
	NoSuchFixture    = Kind{nil, fasthttp.StatusNotFound, "not-found", "No such fixture"}
	NoSuchRollout    = Kind{nil, fasthttp.StatusNotFound, "not-found", "No such rollout"}
	RolloutRefused   = Kind{nil, fasthttp.StatusUnprocessableEntity, "bad-config", "Rollout refused"}
)

// byError is the table from the errors of the other packages to status codes.
// The first row that matches counts, so special errors must come before general
// ones.
var byError = []Kind{
	{registry.ErrDenied, fasthttp.StatusForbidden, "denied", "Denied by a filter"},
	NoSuchRoute,
	{registry.ErrFilterFailed, fasthttp.StatusServiceUnavailable, "filter-failed", "Filter failed"},
	{registry.ErrUnsynced, fasthttp.StatusServiceUnavailable, "unsynced", "Node is not synced"},
	{registry.ErrNotDurable, fasthttp.StatusServiceUnavailable, "not-durable", "Applied, but not on this disk"},
	{registry.ErrNotPassedOn, Forbidden.status, Forbidden.word, Forbidden.title},
	{registry.ErrReadOnly, fasthttp.StatusMethodNotAllowed, "read-only", "No writes are taken"},
	{registry.ErrMayNotWrite, Forbidden.status, Forbidden.word, Forbidden.title},
	{registry.ErrTooLarge, TooLarge.status, TooLarge.word, TooLarge.title},
	{registry.ErrCondition, fasthttp.StatusPreconditionFailed, "precondition", "Condition does not hold"},
	{registry.ErrWriteFailed, fasthttp.StatusBadGateway, "write-failed", "Nothing was written"},
	{registry.ErrWriteUnknown, fasthttp.StatusGatewayTimeout, "write-unknown", "Outcome of the write is unknown"},
	{registry.ErrWriteUnconfirmed, fasthttp.StatusGatewayTimeout, "write-unconfirmed", "Written, but not confirmed by all nodes"},
	NoSuchRegistry,
	{registry.ErrNoDocument, fasthttp.StatusNotFound, "no-document", "No document"},
	{registry.ErrTooOld, fasthttp.StatusGatewayTimeout, "too-old", "Answer too old"},
	{registry.ErrNotCached, fasthttp.StatusGatewayTimeout, "too-old", "Not cached"},
	{registry.ErrRegistryTimeout, fasthttp.StatusGatewayTimeout, "registry-timeout", "Registry timed out"},
	{registry.ErrRateLimited, fasthttp.StatusServiceUnavailable, "rate-limited", "Too many calls of a registry"},
	{registry.ErrRegistryFailed, fasthttp.StatusBadGateway, "registry-failed", "Registry failed"},
	{registry.ErrNotReady, fasthttp.StatusServiceUnavailable, "not-ready", "Nothing loaded yet"},
	NotFound,
	{context.DeadlineExceeded, fasthttp.StatusGatewayTimeout, "registry-timeout", "Registry timed out"},
	{context.Canceled, fasthttp.StatusServiceUnavailable, "not-ready", "Given up: the client is gone, or the node closes"},
}

// Because returns a problem of this kind with this detail.
func (k Kind) Because(format string, args ...any) *Problem {
	return &Problem{
		Type: typePrefix + k.word, Title: k.title, Status: k.status,
		Detail: fmt.Sprintf(format, args...),
	}
}

// BadRequest returns the problem for a wrong parameter or field. "" means the
// whole request.
func BadRequest(parameter, format string, args ...any) *Problem {
	p := Kind{nil, fasthttp.StatusBadRequest, "bad-request", "Bad request"}.Because(format, args...)
	p.Parameter = parameter
	return p
}

// Of converts an error to a problem. If the error is not in the table,
// the client only gets status 500, because the text may not be meant for it.
func Of(err error) *Problem {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p
	}
	if f, ok := errors.AsType[*face.Failure](err); ok {
		return &Problem{Type: "about:blank", Title: fasthttp.StatusMessage(f.Status), Status: f.Status, Detail: f.Detail, plain: f.Plain, retryAfter: f.RetryAfter}
	}
	p := Internal.Because("the error is in the log")
	for i := range byError {
		if errors.Is(err, byError[i].err) {
			p = byError[i].Because("%s", detailOf(err))
			break
		}
	}
	if errors.Is(err, registry.ErrReadOnly) {
		p.allow = "GET, HEAD"
	}
	if deny, ok := errors.AsType[*registry.Deny](err); ok && deny.Status >= 400 && deny.Status < 600 {
		p.Status = deny.Status
	}
	if l, ok := errors.AsType[*registry.LookupError](err); ok {
		p.Name, p.retryAfter = l.Name, l.RetryAfter
		for _, o := range l.Registries {
			row := outcome{Registry: o.Registry, Outcome: o.Outcome}
			if o.Err != nil {
				row.Error = o.Err.Error()
			}
			p.Registries = append(p.Registries, row)
		}
	}
	return p
}

func detailOf(err error) string {
	if deny, ok := errors.AsType[*registry.Deny](err); ok {
		return deny.Reason
	}
	if errors.Is(err, registry.ErrNotFound) {
		if l, ok := errors.AsType[*registry.LookupError](err); ok {
			return fmt.Sprintf("no registry has the name %q", l.Name)
		}
	}
	return err.Error()
}
