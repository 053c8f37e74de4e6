package adapter

import (
	"errors"
	"net/http"
	"strconv"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/calls"
)

// The cache judges a registry by the status and the network error of each failed call. A guest
// returns only a code and a text, but the host has seen its requests. So the host gives the
// failure what a built-in type would have reported.

// An outage is the failure of a call that the registry has caused. It has the guest's text.
type outage struct {
	error
	status  int   // the HTTP status that the failure stands for; 0: the registry has sent no error
	notHTTP bool  // no response had that status
	network error // why the registry was not reached, or nil
	page    bool  // it has answered with a web page, such as that of a login
}

func (o *outage) Unwrap() []error {
	if o.network == nil {
		return []error{o.error}
	}
	return []error{o.error, o.network}
}

// excuses reports whether a guest is blameless that has reported this failure. A guest that traps
// on an error has a bug besides, and a request that the registry rejects may be one.
func (o *outage) excuses(f *guest.Failure) bool {
	rejected := o.status != 0 && fault.IsNameStatus(o.status) && o.status < http.StatusInternalServerError
	return !rejected && (f.Kind == "guest" || f.Kind == "deadline")
}

// setStatus reads the output, and returns the code for the guest.
func (c *call) setStatus(text string) uint64 {
	status, err := strconv.Atoi(text)
	if err != nil || status != 0 && !isError(status) {
		return c.ends("output", guest.CodeInvalid, "output %d: %q: 0 or an HTTP status from 400 to 599 expected", outputStatus, text)
	}
	c.blamed = &status
	return guest.CodeOK
}

func isError(status int) bool { return status >= http.StatusBadRequest && status < 600 }

// diagnose adds to the error of a call, which may be nil, what the registry has done to cause it.
func (c *call) diagnose(err error) error {
	f, failed := errors.AsType[*guest.Failure](err)
	if !failed || errors.Is(err, calls.ErrLost) {
		return err
	}
	o := c.outageBehind(f)
	if o == nil {
		return err
	}
	diagnosed := *f // calls share some failures
	diagnosed.Err = c.paused(o)
	return &diagnosed
}

// outageBehind returns nil if nothing shows that the registry has caused a failure.
func (c *call) outageBehind(f *guest.Failure) *outage {
	code := int32(guest.CodeInternal)
	if said, ok := errors.AsType[*codeError](f); ok {
		code = said.code
	}
	trouble, _ := errors.AsType[*httpError](c.Trouble)
	passedOn := trouble != nil && trouble.code == code
	if code == guest.CodeDenied && (c.denied || passedOn) || code == guest.CodeRateLimited && passedOn {
		return nil // the host itself has refused
	}
	if status := c.statusBehind(code); status != 0 {
		return &outage{error: f.Err, status: status, notHTTP: status != c.status}
	}
	saysSo := code == guest.CodeUnavailable || code == guest.CodeTimeout || f.Kind == "deadline"
	neverReached := !c.answered && !errors.Is(c.outage, errAborted)
	switch {
	case isUnreached(c.outage) && (saysSo || neverReached):
		return &outage{error: f.Err, network: c.outage}
	case isUnreached(c.Trouble) && saysSo && (c.answered || c.touched || c.blocked):
		return &outage{error: f.Err, network: c.Trouble}
	case c.page && f.Kind != "deadline":
		return &outage{error: fault.Mark(fault.NotJSON, f.Err), page: true}
	case code != guest.CodeUnavailable || c.status >= http.StatusMultipleChoices:
		return nil
	case c.blamed != nil || fault.CauseOf(f) != fault.Unknown: // a library's own words, as about its TLS, say more
		return &outage{error: f.Err}
	}
	return &outage{error: f.Err, status: http.StatusServiceUnavailable, notHTTP: true}
}

// statusBehind returns the HTTP status that stands for a failure with this code, or 0. Many guests
// return one code for all errors, so only the two that name a cause come before the last response.
func (c *call) statusBehind(code int32) int {
	switch cause := fault.OfStatus(c.status); {
	case c.blamed != nil && *c.blamed == http.StatusForbidden && cause == fault.Throttled: // its headers tell of a spent quota
		return c.status
	case c.blamed != nil:
		return *c.blamed
	case code == guest.CodeRateLimited:
		return http.StatusTooManyRequests
	case code == guest.CodeDenied && cause != fault.Credential && cause != fault.Throttled:
		return http.StatusUnauthorized
	case isFailure(c.status):
		return c.status
	}
	return 0
}

// isFailure reports whether a status is an error other than "no such name".
func isFailure(status int) bool {
	return isError(status) && status != http.StatusNotFound && status != http.StatusGone
}

// isUnreached reports whether an error, which may be nil, is one of the network.
func isUnreached(err error) bool {
	e, ok := errors.AsType[*httpError](err)
	return ok && (e.code == guest.CodeUnavailable || e.code == guest.CodeTimeout)
}
