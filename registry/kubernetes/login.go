package kubernetes

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// A login has the credentials for an API server. At most one of its kinds is
// set. Client certificates are in the TLS settings instead.
type login struct {
	token          func() (string, error) // called before each request, because Kubernetes renews its file; nil: none
	user, password string
	plugin         *plugin

	header atomic.Pointer[string] // the value of Authorization; nil: none
}

// tokenOf returns the token of a pod or a kubeconfig. As for kubectl, a file goes
// before a text. Errors begin with where.
func tokenOf(where, text, file string) func() (string, error) {
	if file == "" {
		return outbound.Token(where, text, "").Get
	}
	return func() (string, error) {
		token, err := outbound.ReadSecret(file)
		if err != nil {
			return "", fmt.Errorf("%s: %w", where, err)
		}
		return token, nil
	}
}

// read returns the value of the header Authorization, unless a plugin makes it.
func (l *login) read() (string, error) {
	var token string
	if l.token != nil {
		var err error
		if token, err = l.token(); err != nil {
			return "", err
		}
	}
	switch {
	case token != "":
		return "Bearer " + token, nil
	case l.user != "":
		return "Basic " + base64.StdEncoding.EncodeToString([]byte(l.user+":"+l.password)), nil
	}
	return "", nil
}

// prepare gets the credentials for the next requests. If a file cannot be read
// just now, the token that was in it stays.
func (l *login) prepare(ctx context.Context) error {
	value, err := l.read()
	if l.plugin != nil {
		value, err = l.plugin.header(ctx)
	} else if err != nil && l.header.Load() != nil {
		return nil
	}
	if err == nil {
		l.header.Store(&value)
	}
	return err
}

// refused notes that the API server does not accept the credentials. It reports
// whether others may be had at once.
func (l *login) refused() bool { return l.plugin != nil && l.plugin.forget() }

func (l *login) set(h http.Header) {
	if value := l.header.Load(); value != nil && *value != "" {
		h.Set("Authorization", *value)
	}
}
