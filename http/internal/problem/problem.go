// Package problem turns errors into the answers of requests that failed, in the form
// of RFC 9457. A handler returns a [Problem] of some [Kind], or any other error, which
// [Of] looks up in the one table from errors to status codes.
package problem

import (
	"encoding/json"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"
)

const typePrefix = "urn:edgecache:"

// A Problem is the answer to a request that failed, in the form of RFC 9457. It
// is also an error, so that handlers can return it.
type Problem struct {
	Type       string    `json:"type"` // typePrefix and the word of its [Kind]; about:blank if a face chose the status
	Title      string    `json:"title"`
	Status     int       `json:"status"`
	Detail     string    `json:"detail,omitempty"`    // what is wrong, and what the client should do instead
	Parameter  string    `json:"parameter,omitempty"` // the wrong parameter, or field of the body
	Name       string    `json:"name,omitempty"`
	Registry   string    `json:"registry,omitempty"`
	Registries []outcome `json:"registries,omitempty"`

	// The fields below shape the headers, and are not part of the JSON.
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

func (p *Problem) Error() string { return p.Title + ": " + p.Detail }

// Word returns the last word of the type, by which logs and traces name the problem.
func (p *Problem) Word() string { return strings.TrimPrefix(p.Type, typePrefix) }

// Allowing tells the client in the header Allow which methods the route has.
func (p *Problem) Allowing(methods string) *Problem {
	p.allow = methods
	return p
}

// RetryingAfter tells the client in the header Retry-After when to ask again.
func (p *Problem) RetryingAfter(d time.Duration) *Problem {
	p.retryAfter = d
	return p
}

// Closing makes the connection close after the answer.
func (p *Problem) Closing() *Problem {
	p.close = true
	return p
}

// Challenging tells the client in the header WWW-Authenticate as well what is
// wrong with its token.
func (p *Problem) Challenging(challenge string) *Problem {
	p.challenge = challenge
	return p
}

// authenticate returns the value of the header WWW-Authenticate.
func (p *Problem) authenticate() string {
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

// Append appends the problem as JSON.
func (p *Problem) Append(dst []byte) []byte {
	b, err := json.Marshal(p)
	if err != nil { // never happens, because all fields are strings and numbers
		return append(dst, `{"type":"urn:edgecache:internal","title":"Internal error","status":500}`...)
	}
	return append(dst, b...)
}

// Write makes the problem the whole answer. Headers that were set before stay.
func (p *Problem) Write(r *fasthttp.Response) {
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
		r.Header.SetContentType("text/plain; charset=utf-8")
		r.SetBodyString(p.Detail)
		return
	}
	r.SetBodyRaw(p.Append(nil))
}

// seconds returns d in whole seconds, at least 1, for the header Retry-After.
func seconds(d time.Duration) string {
	return strconv.FormatInt(int64(max(1, math.Ceil(d.Seconds()))), 10)
}
