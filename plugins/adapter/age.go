package adapter

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/omitted"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/calls"
	"github.com/edgecache/edgecache/plugins/internal/descriptor"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
)

// A guest cannot say how old its answer is. The host sees all its requests, and
// says it in its place.

// noteRequest notes how a request of the guest ended that was sent at the given
// time. If a cache in between answered, the result of the call is as old as that
// says.
func (c *call) noteRequest(sent time.Time, e *exchange, err error) {
	c.status, c.page = 0, false
	if err != nil {
		c.blocked = c.ctx.Err() != nil
		// Some registries end a long poll only when they have news.
		if said, ok := errors.AsType[*httpError](err); ok && (said.code == guest.CodeUnavailable || said.code == guest.CodeTimeout && !c.polls) {
			c.outage = err
		}
		c.noteDenial(err)
		return
	}
	var header http.Header // of an answer that a cache in between may have kept
	c.status = headers.Status(e.answer)
	c.page = c.status == http.StatusOK && strings.HasPrefix(e.answer.Header.Get("Content-Type"), "text/html")
	if isFailure(c.status) {
		c.throttled = headers.Pause(e.answer.Header, time.Now())
	}
	switch c.status {
	case http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		c.outage = fmt.Errorf("HTTP status %d", c.status)
		return
	case http.StatusOK, http.StatusNoContent, http.StatusNotModified, http.StatusNotFound, http.StatusGone:
		header = e.answer.Header
	}
	c.answered, c.heard = true, time.Now()
	c.pulse.beat()
	evidence := fetch.EvidenceOf(header, sent)
	switch {
	case c.polls:
		c.asSent, c.asCame = c.asSent.And(evidence), c.asCame.And(fetch.EvidenceOf(header, time.Now()))
	case evidence.Relayed:
		registry.Attest(c.ctx, evidence)
	}
}

// noteAnswer notes that a query has been answered which was sent at the given time.
func (c *call) noteAnswer(sent time.Time) {
	c.pulse.beat()
	c.answered, c.heard = true, time.Now()
	c.asSent, c.asCame = c.asSent.And(registry.Evidence{Asked: sent}), c.asCame.And(registry.Evidence{Asked: sent})
}

// noteBroken notes that a socket could not be opened or has failed, and returns err.
func (c *call) noteBroken(err error) error {
	if e, ok := errors.AsType[*httpError](err); ok {
		c.broken, c.outage, c.status = e, err, 0
	}
	return err
}

// noteDenial notes if a request, socket or query was denied, because a registry that was not
// asked has not said that it lacks a name.
func (c *call) noteDenial(err error) {
	if isDenial(err) {
		c.denied, c.outage = true, cmp.Or(c.outage, err)
	}
}

func isDenial(err error) bool {
	e, ok := errors.AsType[*httpError](err)
	return ok && e.code == guest.CodeDenied
}

// noteSockets notes what the guest has done with its descriptors since the last note.
func (c *call) noteSockets(i *instance) {
	use := i.Descriptors.Use
	i.Descriptors.Use = descriptor.Use{}
	c.touched, c.reused = c.touched || use != descriptor.Use{}, c.reused || use.Reused
	c.answered = c.answered || !use.Answered.IsZero()
	came := registry.Evidence{Asked: use.Answered}
	c.asSent, c.asCame = c.asSent.And(came).And(registry.Evidence{Asked: use.Asked}), c.asCame.And(came)
	if i.Descriptors.Heard.After(c.heard) {
		c.heard = i.Descriptors.Heard
	}
	if use.Err != nil {
		_ = c.noteBroken(i.out.coded(c.ctx, fmt.Errorf("its connection has ended: %w", use.Err)))
	}
}

// nextRound begins the next round of a watch.
func (c *call) nextRound() {
	c.nameless, c.namelessGone = omitted.Set{}, nil
	c.deliberate, c.status, c.page, c.denied, c.throttled, c.Trouble = false, 0, false, false, 0, nil
	c.answered, c.outage, c.broken, c.asSent, c.asCame = false, nil, nil, registry.Evidence{}, registry.Evidence{}
}

// pollEvidence returns on what a poll rests that ended with this wish to wait. The
// registry may have hung at any point of it, so its first request counts. A guest
// that wants no pause has waited in that request, whose answer counts then.
func (c *call) pollEvidence(wait int32) registry.Evidence {
	e := c.asSent
	if wait == 0 {
		e = c.asCame
	}
	if c.touched && !c.answered { // silence on a socket may be that of a registry that hangs
		e = e.And(registry.Evidence{Asked: c.heard})
	}
	return e.And(registry.Evidence{Asked: time.Now()})
}

// unanswered returns an error if the guest has made requests in this call, and the
// registry has answered none. What the guest says then confirms nothing.
func (c *call) unanswered() error {
	if c.answered || c.outage == nil {
		return nil
	}
	code := int32(guest.CodeUnavailable)
	if isDenial(c.outage) {
		code = guest.CodeDenied
	}
	return guest.Fail("guest", &codeError{code, calls.CodeNames[code] + ": it answered although the registry did not: " + c.outage.Error()})
}
