package upstream

import (
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

var errRefused = errors.New("the origin refuses this node's credential with status 401")

// A refusal is that of the node's credential.
type refusal struct {
	mirror.Refusal
	logged atomic.Pointer[time.Time] // when the log has last said so
}

// Refusal returns an error if the origin has lately refused the node's credential, and has
// accepted no request since. Such a response is no failure of a lookup, because it withdraws.
func (s *Source) Refusal() error {
	if s.refusal.Holds() {
		return errRefused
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
	case resp.StatusCode == http.StatusUnauthorized && s.onlyOwnCredential(sent):
		now := time.Now()
		r.Refused(now)
		last := r.logged.Load()
		if due := last == nil || now.Sub(*last) >= mirror.RefusalLasts; due && r.logged.CompareAndSwap(last, &now) {
			s.options.Logger.Warn("the origin refuses this node's credential: correct headers or token_file", "registry", s.options.Name, "status", resp.StatusCode)
		}
	}
}

// onlyOwnCredential reports whether a request had a credential of the node, and none of a client.
func (s *Source) onlyOwnCredential(sent http.Header) bool {
	own := s.options
	own.Guarded, own.RequireToken = false, false // these add nothing to a request
	if !own.OwnCredential() {
		return false
	}
	others := sent.Clone()
	others.Del("Authorization") // that of a client never reaches this origin
	for name := range own.Headers {
		others.Del(name)
	}
	for name := range others {
		if mirror.IsCredential(name) || outbound.IsSecretName(name) {
			return false
		}
	}
	return true
}
