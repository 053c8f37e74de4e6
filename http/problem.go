package http

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

// A problem is the answer to a request that failed, in the form of RFC 9457. It
// is also an error, so that handlers can return it.
type problem struct {
	Type       string    `json:"type"` // urn:edgecache: and failure.word; about:blank if a face chose the status
	Title      string    `json:"title"`
	Status     int       `json:"status"`
	Detail     string    `json:"detail,omitempty"`    // what is wrong, and what the client should do instead
	Parameter  string    `json:"parameter,omitempty"` // the wrong parameter, or field of the body
	Name       string    `json:"name,omitempty"`
	Registry   string    `json:"registry,omitempty"`
	Registries []outcome `json:"registries,omitempty"`

	plain      bool // the body is Detail alone, as plain text
	retryAfter time.Duration
	allow      string // the value of the header Allow, for status 405
	close      bool   // close the connection after the answer
	challenge  string // what is wrong with the token, in the words of RFC 6750; "": nothing, or there is none
}

// An outcome tells what one registry said in a lookup that failed.
type outcome struct {
	Registry string `json:"registry"`
	Outcome  string `json:"outcome"`
	Error    string `json:"error,omitempty"`
}

func (p *problem) Error() string { return p.Title + ": " + p.Detail }

// A failure is one row of the table from errors to status codes.
type failure struct {
	err    error // the error for which this row is; nil: only this package returns the failure
	status int
	word   string
	title  string
}

var (
	badRequestFailure   = failure{nil, fasthttp.StatusBadRequest, "bad-request", "Bad request"}
	unauthenticated     = failure{nil, fasthttp.StatusUnauthorized, "unauthenticated", "Token missing or wrong"}
	forbidden           = failure{nil, fasthttp.StatusForbidden, "forbidden", "Not allowed"}
	denied              = failure{registry.ErrDenied, fasthttp.StatusForbidden, "denied", "Denied by a filter"}
	noSuchRoute         = failure{face.ErrNoRoute, fasthttp.StatusNotFound, "no-such-route", "No such route"}
	methodFailure       = failure{nil, fasthttp.StatusMethodNotAllowed, "method", "Method not allowed"}
	tooLarge            = failure{nil, fasthttp.StatusRequestEntityTooLarge, "too-large", "Body too large"}
	pathTooLong         = failure{nil, fasthttp.StatusRequestURITooLong, "too-large", "Path too long"}
	headersTooLarge     = failure{nil, fasthttp.StatusRequestHeaderFieldsTooLarge, "too-large", "Headers too large"}
	mediaTypeFailure    = failure{nil, fasthttp.StatusUnsupportedMediaType, "media-type", "Body is not JSON"}
	badConfig           = failure{nil, fasthttp.StatusUnprocessableEntity, "bad-config", "Configuration refused"}
	rateLimited         = failure{nil, fasthttp.StatusTooManyRequests, "rate-limited", "Too many requests"}
	slowClient          = failure{nil, fasthttp.StatusRequestTimeout, "bad-request", "Request took too long"}
	internalFailure     = failure{nil, fasthttp.StatusInternalServerError, "internal", "Internal error"}
	registryTimeout     = failure{registry.ErrRegistryTimeout, fasthttp.StatusGatewayTimeout, "registry-timeout", "Registry timed out"}
	notReadyFailure     = failure{registry.ErrNotReady, fasthttp.StatusServiceUnavailable, "not-ready", "Nothing loaded yet"}
	notFoundFailure     = failure{registry.ErrNotFound, fasthttp.StatusNotFound, "not-found", "No such service"}
	noDocumentFailure   = failure{registry.ErrNoDocument, fasthttp.StatusNotFound, "no-document", "No document"}
	noSuchMember        = failure{nil, fasthttp.StatusNotFound, "not-found", "No such member"}
	noSuchPlugin        = failure{nil, fasthttp.StatusNotFound, "not-found", "No such plugin"}
	noSuchRegistryFault = failure{registry.ErrNoRegistry, fasthttp.StatusNotFound, "no-such-registry", "No such registry"}
)

// failures is the table from the errors of the other packages to status codes.
// The first row that matches counts, so special errors must come before general
// ones.
var failures = []failure{
	denied,
	noSuchRoute,
	{registry.ErrFilterFailed, fasthttp.StatusServiceUnavailable, "filter-failed", "Filter failed"},
	{registry.ErrUnsynced, fasthttp.StatusServiceUnavailable, "unsynced", "Node is not synced"},
	{registry.ErrNotDurable, fasthttp.StatusServiceUnavailable, "not-durable", "Applied, but not on this disk"},
	{registry.ErrNotPassedOn, forbidden.status, forbidden.word, forbidden.title},
	{registry.ErrReadOnly, fasthttp.StatusMethodNotAllowed, "read-only", "No writes are taken"},
	{registry.ErrMayNotWrite, forbidden.status, forbidden.word, forbidden.title},
	{registry.ErrTooLarge, tooLarge.status, tooLarge.word, tooLarge.title},
	{registry.ErrCondition, fasthttp.StatusPreconditionFailed, "precondition", "Condition does not hold"},
	{registry.ErrWriteFailed, fasthttp.StatusBadGateway, "write-failed", "Nothing was written"},
	{registry.ErrWriteUnknown, fasthttp.StatusGatewayTimeout, "write-unknown", "Outcome of the write is unknown"},
	{registry.ErrWriteUnconfirmed, fasthttp.StatusGatewayTimeout, "write-unconfirmed", "Written, but not confirmed by all nodes"},
	noSuchRegistryFault,
	noDocumentFailure,
	{registry.ErrTooOld, fasthttp.StatusGatewayTimeout, "too-old", "Answer too old"},
	{registry.ErrNotCached, fasthttp.StatusGatewayTimeout, "too-old", "Not cached"},
	registryTimeout,
	{registry.ErrRateLimited, fasthttp.StatusServiceUnavailable, "rate-limited", "Too many calls of a registry"},
	{registry.ErrRegistryFailed, fasthttp.StatusBadGateway, "registry-failed", "Registry failed"},
	notReadyFailure,
	notFoundFailure,
	{context.DeadlineExceeded, fasthttp.StatusGatewayTimeout, "registry-timeout", "Registry timed out"},
	{context.Canceled, fasthttp.StatusServiceUnavailable, "not-ready", "Given up: the client is gone, or the node closes"},
}

// because returns the failure as a problem with this detail.
func (f failure) because(format string, args ...any) *problem {
	return &problem{
		Type: "urn:edgecache:" + f.word, Title: f.title, Status: f.status,
		Detail: fmt.Sprintf(format, args...),
	}
}

// badRequest returns the problem for a wrong parameter or field. "" means the
// whole request.
func badRequest(parameter, format string, args ...any) *problem {
	p := badRequestFailure.because(format, args...)
	p.Parameter = parameter
	return p
}

// closing makes the connection close after the answer.
func (p *problem) closing() *problem {
	p.close = true
	return p
}

// challenging tells the client in the header WWW-Authenticate as well what is
// wrong with its token.
func (p *problem) challenging(challenge string) *problem {
	p.challenge = challenge
	return p
}

// authenticate returns the value of the header WWW-Authenticate.
func (p *problem) authenticate() string {
	if p.challenge == "" {
		return `Bearer realm="edgecache"`
	}
	// RFC 6750 allows neither quotes nor backslashes here.
	description := strings.Map(func(r rune) rune {
		switch {
		case r == '"':
			return '\''
		case r < ' ' || r > '~' || r == '\\':
			return '?'
		}
		return r
	}, p.Detail)
	return `Bearer realm="edgecache", error="` + p.challenge + `", error_description="` + description + `"`
}

// problemOf converts an error to a problem. If the error is not in the table,
// the client only gets status 500, because the text may not be meant for it.
func problemOf(err error) *problem {
	if p, ok := errors.AsType[*problem](err); ok {
		return p
	}
	if b, ok := errors.AsType[*bodyError](err); ok {
		return badRequest(b.field, "%s", b.Error())
	}
	if f, ok := errors.AsType[*face.Failure](err); ok {
		return &problem{Type: "about:blank", Title: fasthttp.StatusMessage(f.Status), Status: f.Status, Detail: f.Detail, plain: f.Plain, retryAfter: f.RetryAfter}
	}
	p := internalFailure.because("the error is in the log")
	for i := range failures {
		if errors.Is(err, failures[i].err) {
			p = failures[i].because("%s", detailOf(err))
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
			return fmt.Sprintf("no registry has a service named %q", l.Name)
		}
	}
	return err.Error()
}

// append appends the problem as JSON.
func (p *problem) append(dst []byte) []byte {
	b, err := json.Marshal(p)
	if err != nil { // never happens, because all fields are strings and numbers
		return append(dst, `{"type":"urn:edgecache:internal","title":"Internal error","status":500}`...)
	}
	return append(dst, b...)
}

// fail writes the problem as the whole body. Headers that were set before stay.
func (c *call) fail(p *problem) {
	c.problem = strings.TrimPrefix(p.Type, "urn:edgecache:")
	r := &c.ctx.Response
	r.ResetBody()
	r.SetStatusCode(p.Status)
	r.Header.SetContentType("application/problem+json")
	if p.allow != "" {
		r.Header.Set(fasthttp.HeaderAllow, p.allow)
	}
	if p.retryAfter > 0 {
		r.Header.Set(fasthttp.HeaderRetryAfter, seconds(p.retryAfter))
	} else if p.Status == fasthttp.StatusTooManyRequests {
		r.Header.Set(fasthttp.HeaderRetryAfter, "1")
	}
	if p.Status == fasthttp.StatusUnauthorized || p.challenge != "" {
		r.Header.Set(fasthttp.HeaderWWWAuthenticate, p.authenticate())
	}
	if p.close {
		r.SetConnectionClose()
	}
	if p.plain {
		r.Header.SetContentTypeBytes(typeText)
		r.SetBodyString(p.Detail)
		return
	}
	r.SetBodyRaw(p.append(nil))
}

// seconds returns d in whole seconds, at least 1, for the header Retry-After.
func seconds(d time.Duration) string {
	return strconv.FormatInt(int64(max(1, math.Ceil(d.Seconds()))), 10)
}
