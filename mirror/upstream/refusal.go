package upstream

import (
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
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

	status    atomic.Int32           // of the last refusal
	code      atomic.Pointer[string] // of the last refusal, see [Source.loginErrorOf]
	forbidden mirror.ForbiddenPaths
	realm     atomic.Pointer[string] // one that the origin names, and that has not got the login; nil: none
}

// Refusal returns an error if the origin has refused the node's present credential, and has
// accepted no request since.
func (s *Source) Refusal() error {
	if !s.refusal.Holds(refusalLasts) {
		return nil
	}
	switch realm, code := s.refusal.realm.Load(), s.refusal.code.Load(); {
	case realm != nil:
		return fault.Mark(fault.Credential, fmt.Errorf("the origin wants a token from %.200s, which gets this node's login only if it is in hosts", *realm))
	case slices.Contains(clockCodes, *code):
		return fault.Mark(fault.Credential, fmt.Errorf("the origin refuses this node's signature with %s, so this machine's clock is wrong", *code))
	case *code != "":
		return fault.Mark(fault.Credential, fmt.Errorf("the origin refuses this node's credential with %s", *code))
	case s.refusal.status.Load() == http.StatusForbidden:
		return mirror.ErrForbidden
	}
	return mirror.ErrRefused
}

// noteRefusal notes what a response says of the node's credential. It reports whether the response refuses only that, and so
// says nothing about its URL. code is the result of [Source.loginErrorOf].
// A 403 for a write says nothing, because the credential may be meant only for reads.
func (s *Source) noteRefusal(req *request, resp response, code string) bool {
	switch r := s.refusal; {
	case code != "":
		s.beginRefusal(req.fields, resp.StatusCode, code)
		return true
	case !s.ownCredential:
	case resp.to.url.Host != s.base.Host: // a second host gets no credential
	case resp.StatusCode < http.StatusBadRequest:
		r.Accepted(time.Now())
		r.forbidden.NoteServed(req.url.Path)
	case resp.to.fields.Get("Authorization") != req.fields.Get("Authorization"): // a realm has accepted the login
	case !isRefusal(headers.Status(resp.Response())) || !s.onlyOwnCredential(req.fields):
	case lacksOnlyScope(req, resp):
	case resp.StatusCode == http.StatusUnauthorized:
		s.beginRefusal(req.fields, resp.StatusCode, "")
		return true
	case req.onlyReads() && r.forbidden.NoteForbidden(req.url.Path): // the operator must know, but each still concerns its URL
		s.beginRefusal(req.fields, resp.StatusCode, "")
	}
	return false
}

func (s *Source) beginRefusal(sent mirror.Fields, status int, code string) {
	r, now := s.refusal, time.Now()
	r.status.Store(int32(status))
	r.code.Store(&code)
	r.Refused(now)
	if credential := s.credentialIn(sent); r.of.Swap(&credential) == nil {
		time.AfterFunc(credentialEvery, s.followCredential)
	}
	last := r.logged.Load()
	if due := last == nil || now.Sub(*last) >= logRefusalAgain; due && r.logged.CompareAndSwap(last, &now) {
		remedy := "correct headers or token_file"
		switch realm := r.realm.Load(); {
		case realm != nil:
			remedy = fmt.Sprintf("add its realm %.200s to hosts", *realm)
		case slices.Contains(clockCodes, code):
			remedy = "set this machine's clock"
		case s.auth != nil:
			remedy = "correct the section auth"
		}
		s.options.Logger.Warn("the origin refuses this node's credential: "+remedy, "registry", s.options.Name, "status", status)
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
	if h := (mirror.Fields{}); s.addConfigured(&h) == nil && s.credentialIn(h) != *refused {
		r.Accepted(now)
		r.forbidden.Reset()
	}
	time.AfterFunc(credentialEvery, s.followCredential)
}

// credentialIn returns the values that the configuration has added to the headers of a request.
func (s *Source) credentialIn(h mirror.Fields) string {
	values := map[string]string{"Authorization": h.Get("Authorization")}
	for _, f := range s.configured {
		values[f.Name] = h.Get(f.Name)
	}
	return fmt.Sprint(values)
}

// onlyOwnCredential reports whether a request had a credential of the node, and none of a client.
func (s *Source) onlyOwnCredential(sent mirror.Fields) bool {
	own := s.options
	own.Guarded, own.RequireToken = false, false // these add nothing to a request
	return own.OwnCredential() && !s.hasClientCredential(sent)
}

// hasClientCredential reports whether a request has a credential of a client in another header than Authorization.
func (s *Source) hasClientCredential(sent mirror.Fields) bool {
	return slices.ContainsFunc(sent, func(f mirror.Field) bool {
		return f.Name != "Authorization" && !s.configured.Has(f.Name) && (mirror.IsCredential(f.Name) || outbound.IsSecretName(f.Name))
	})
}
