package kubernetes

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
)

// An api is the API of one cluster. The first request finds out where it is, so
// that a kubeconfig may come after the node has started.
type api struct {
	o *Options

	mu      sync.Mutex // protects the fields below
	access  *access
	client  *fetch.Client
	retired *fetch.Client // the one before client; nil: none
}

// connect returns the access and the client for it. It opens no connection.
func (a *api) connect() (*access, *fetch.Client, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.client != nil {
		return a.access, a.client, nil
	}
	access, err := a.o.access()
	if err != nil {
		return nil, nil, err
	}
	err = a.useLocked(access)
	return a.access, a.client, err
}

// useLocked makes a client for an access.
func (a *api) useLocked(access *access) error {
	var servers *outbound.Servers
	if a.client != nil && slices.Equal(a.access.address, access.address) {
		servers = a.client.Servers()
	}
	client, err := fetch.New(fetch.Options{
		Registry: a.o.Name, Address: access.address, Servers: servers,
		Config: &access.tls, Proxy: access.proxy, Header: access.login.set, Explain: explain,
		Trace: a.o.Trace, Inject: a.o.Inject, Logger: a.o.Logger,
	})
	if err == nil {
		a.access, a.client = access, client
	}
	return err
}

// replace gives up a client for one with the given access, unless somebody has done
// so already. Requests under way go on, so the client is closed only the next time.
func (a *api) replace(old *fetch.Client, access *access) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.client != old {
		return
	}
	before := a.access
	if a.useLocked(access) != nil {
		return
	}
	if before != access {
		before.login.plugin.close()
	}
	if a.retired != nil {
		a.retired.Close()
	}
	a.retired = old
}

// login waits for credentials, and returns the access and the client that have them.
func (a *api) login(ctx context.Context) (*access, *fetch.Client, error) {
	access, client, err := a.connect()
	if err != nil {
		return nil, nil, a.failed(err)
	}
	if err := access.login.prepare(ctx); err != nil {
		if edited := access.edited(); edited != nil { // somebody may have corrected the plugin
			a.replace(client, edited)
		}
		return nil, nil, a.failed(err)
	}
	return access, client, nil
}

func (a *api) close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.client != nil {
		a.access.login.plugin.close()
		a.client.Close()
	}
	if a.retired != nil {
		a.retired.Close()
	}
}

// explain returns the message of a Status, which is the body of most errors.
func explain(body []byte) string {
	var s status
	if json.Unmarshal(body, &s) != nil || s.Kind != "Status" {
		return ""
	}
	return strings.Join(strings.Fields(s.Message), " ")
}

// A status is how the API describes a failure.
type status struct {
	Kind    string
	Code    int
	Message string
	Details struct{ RetryAfterSeconds int }
}

// get sends a request, and returns the body of the answer, which the caller must
// close. If the credentials are refused and others can be had, it tries them as
// well.
func (a *api) get(ctx context.Context, path string, query url.Values, accept string) (io.ReadCloser, error) {
	for again := false; ; again = true {
		access, client, err := a.login(ctx)
		if err != nil {
			return nil, err
		}
		resp, body, err := client.Stream(ctx, fetch.Request{Path: path, Query: query, Header: http.Header{"Accept": {accept}}})
		switch {
		case err == nil:
			return body, nil
		case again || resp != nil || ctx.Err() != nil || !a.renew(access, client, statusOf(err)):
			return nil, a.refused(access, resp, err)
		}
	}
}

// renew looks for other credentials after a request has failed with a status, and
// reports whether there may be any. A refused certificate gives no status.
func (a *api) renew(access *access, client *fetch.Client, status int) bool {
	if status != 0 && status != http.StatusUnauthorized && status != http.StatusForbidden {
		return false
	}
	if edited := access.edited(); edited != nil {
		a.replace(client, edited)
		return true
	}
	if status != http.StatusUnauthorized || !access.login.refused() {
		return false
	}
	a.replace(client, access) // a connection keeps its client certificate, and a watch keeps it open
	return true
}

func statusOf(err error) int {
	if up, ok := errors.AsType[*registry.UpstreamError](err); ok {
		return up.Status
	}
	return 0
}

// refused adds to an error what would be right.
func (a *api) refused(access *access, resp *fetch.Response, err error) error {
	if resp != nil { // 404 and 410 say nothing about a name here
		up := &registry.UpstreamError{Registry: a.o.Name, Status: resp.Status}
		up.Err = fmt.Errorf("%s has no discovery.k8s.io/v1; the API server of Kubernetes 1.21 or later expected", resp.Address)
		if resp.Status == http.StatusGone {
			up.Err = errExpired
		}
		return up
	}
	up, ok := errors.AsType[*registry.UpstreamError](err)
	if !ok {
		return a.failed(err)
	}
	said := *up
	switch _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); {
	case up.Status == http.StatusUnauthorized:
		said.Err = fmt.Errorf("%w: the credentials from %s are not valid, or no longer", up.Err, access.origin)
	case up.Status == http.StatusForbidden:
		said.Err = fmt.Errorf("%w: a role with list and watch expected", up.Err)
	case untrusted:
		said.Err = fmt.Errorf("%w: the authority that %s names did not sign it", up.Err, access.origin)
	}
	return &said
}

// failed returns err as a failure of the registry.
func (a *api) failed(err error) error {
	if _, ok := errors.AsType[*registry.UpstreamError](err); ok {
		return err
	}
	var timeout interface{ Timeout() bool }
	return &registry.UpstreamError{Registry: a.o.Name, Harmless: errors.Is(err, context.Canceled),
		Timeout: errors.Is(err, context.DeadlineExceeded) || errors.As(err, &timeout) && timeout.Timeout(), Err: err}
}

// errExpired means that the API no longer has the state from which it was to go
// on, so everything must be listed again.
var errExpired = errors.New("the API server no longer has this state")

// err returns the failure that the status describes.
func (s *status) err(name string) error {
	if s.Code == http.StatusGone {
		return errExpired
	}
	return &registry.UpstreamError{Registry: name, Status: s.Code, RetryAfter: time.Duration(s.Details.RetryAfterSeconds) * time.Second,
		Err: fmt.Errorf("the API server ended the watch: %s (%s)", s.Message, strconv.Itoa(s.Code))}
}
