package upstream

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

const (
	// refusalLasts ends a refusal on a node that has no reason to ask the origin again. It may
	// have concerned only one URL, or the origin may have been corrected.
	refusalLasts = time.Hour
	// logRefusalAgain is the least time between two lines of the log.
	logRefusalAgain = 30 * time.Second
	// credentialEvery is how often a credential is read again while it is refused.
	credentialEvery = time.Second
)

// A refusal is that of the node's credential.
type refusal struct {
	mirror.Refusal
	logged atomic.Pointer[time.Time] // when the log has last said so
	of     atomic.Pointer[string]    // the refused credential; nil: followCredential does not run
}

// Refusal returns an error if the origin has refused the node's present credential, and has
// accepted no request since. Such a response is no failure of a lookup, because it withdraws.
func (s *Source) Refusal() error {
	if s.refusal.Holds(refusalLasts) {
		return mirror.ErrRefused
	}
	return nil
}

// noteRefusal notes what a response says of the node's credential. A 403 says nothing,
// because many origins give it for a path that they lack.
func (s *Source) noteRefusal(sent http.Header, resp *http.Response) {
	switch r := s.refusal; {
	case resp.Request != nil && resp.Request.URL.Host != s.base.Host: // a second host gets no credential
	case resp.StatusCode < http.StatusBadRequest:
		r.Accepted(time.Now())
	case resp.Request != nil && resp.Request.Header.Get("Authorization") != sent.Get("Authorization"): // a realm has accepted the login
	case resp.StatusCode == http.StatusUnauthorized && s.onlyOwnCredential(sent):
		now := time.Now()
		r.Refused(now)
		if credential := s.credentialIn(sent); r.of.Swap(&credential) == nil {
			time.AfterFunc(credentialEvery, s.followCredential)
		}
		last := r.logged.Load()
		if due := last == nil || now.Sub(*last) >= logRefusalAgain; due && r.logged.CompareAndSwap(last, &now) {
			s.options.Logger.Warn("the origin refuses this node's credential: correct headers or token_file", "registry", s.options.Name, "status", resp.StatusCode)
		}
	}
}

// followCredential ends a refusal when the credential has changed, and repeats itself until the
// refusal has ended. [Source.Refusal] cannot read the files, because the status must not wait for them.
func (s *Source) followCredential() {
	r, now := s.refusal, time.Now()
	refused := r.of.Load()
	if !r.Holds(refusalLasts) && r.of.CompareAndSwap(refused, nil) {
		return
	}
	if h := (http.Header{}); s.addConfigured(h) == nil && s.credentialIn(h) != *refused {
		r.Accepted(now)
	}
	time.AfterFunc(credentialEvery, s.followCredential)
}

// credentialIn returns the values that the configuration has added to the headers of a request.
func (s *Source) credentialIn(h http.Header) string {
	values := map[string]string{"Authorization": h.Get("Authorization")}
	for name := range s.options.Headers {
		values[name] = h.Get(name)
	}
	return fmt.Sprint(values)
}

// onlyOwnCredential reports whether a request had a credential of the node, and none of a client.
func (s *Source) onlyOwnCredential(sent http.Header) bool {
	own := s.options
	own.Guarded, own.RequireToken = false, false // these add nothing to a request
	return own.OwnCredential() && !s.hasClientCredential(sent)
}

// hasClientCredential reports whether a request has a credential of a client in another header than Authorization.
func (s *Source) hasClientCredential(sent http.Header) bool {
	others := sent.Clone()
	others.Del("Authorization")
	for name := range s.options.Headers {
		others.Del(name)
	}
	for name := range others {
		if mirror.IsCredential(name) || outbound.IsSecretName(name) {
			return true
		}
	}
	return false
}
