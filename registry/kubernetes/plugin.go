package kubernetes

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"
)

const (
	pluginTime  = 30 * time.Second // the most that one call of a plugin may take
	pluginBytes = 1 << 20          // the most that it may print
	pluginEarly = 10 * time.Second // how long before their end credentials are renewed
)

// A plugin is a program that prints credentials, as kubectl runs it: `aws eks
// get-token`, for example.
type plugin struct {
	command string
	args    []string
	env     []string // beside those of this process
	version string   // of the API client.authentication.k8s.io
	hint    string   // how to install the program
	cluster json.RawMessage

	mu     sync.Mutex // protects the fields below
	given  credential
	held   bool
	took   time.Duration // to get given
	call   *pluginCall   // the one under way; nil: there is none
	closed bool
}

// A pluginCall is one run of the program. It goes on if those who wait for it give
// up, because a plugin may need longer than a lookup has.
type pluginCall struct {
	stop  context.CancelFunc
	done  chan struct{} // closed at the end; then the fields below are set
	given credential
	err   error
}

// A credential is what a plugin prints in the field status.
type credential struct {
	Token                 string    `json:"token"`
	ClientCertificateData string    `json:"clientCertificateData"`
	ClientKeyData         string    `json:"clientKeyData"`
	ExpirationTimestamp   time.Time `json:"expirationTimestamp"`
}

// header returns the value of Authorization, or "" if the credentials are a
// certificate.
func (p *plugin) header(ctx context.Context) (string, error) {
	c, err := p.credential(ctx)
	if err != nil || c.Token == "" {
		return "", err
	}
	return "Bearer " + c.Token, nil
}

// certificate returns the client certificate for a connection.
func (p *plugin) certificate(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
	c, err := p.credential(r.Context())
	if err != nil || c.ClientCertificateData == "" {
		return &tls.Certificate{}, err
	}
	pair, err := tls.X509KeyPair([]byte(c.ClientCertificateData), []byte(c.ClientKeyData))
	return &pair, err
}

// credential returns credentials that are still good, and runs the program if
// there are none, or if they would end before it can give others. A token that
// cannot be renewed is still tried, until the server refuses it.
func (p *plugin) credential(ctx context.Context) (credential, error) {
	p.mu.Lock()
	given := p.given
	lasts := func(d time.Duration) bool {
		return p.held && (given.ExpirationTimestamp.IsZero() || time.Until(given.ExpirationTimestamp) > d)
	}
	if !lasts(pluginEarly+p.took) && p.call == nil && !p.closed {
		p.startLocked()
	}
	good, unrefused, call := lasts(pluginEarly), p.held && given.Token != "", p.call
	p.mu.Unlock()
	switch {
	case good:
		return given, nil
	case call == nil:
		return credential{}, context.Canceled
	}
	var err error
	select {
	case <-call.done:
		if call.err != nil && unrefused {
			return given, nil
		}
		given, err = call.given, call.err
	case <-ctx.Done():
		err = fmt.Errorf("it has not answered yet: %w", ctx.Err())
	}
	if err != nil {
		return credential{}, fmt.Errorf("the credential plugin %s: %w", p.command, err)
	}
	return given, nil
}

func (p *plugin) startLocked() {
	ctx, stop := context.WithTimeout(context.Background(), pluginTime)
	call := &pluginCall{stop: stop, done: make(chan struct{})}
	p.call = call
	go func() {
		defer close(call.done)
		defer stop()
		began := time.Now()
		call.given, call.err = p.run(ctx)
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.call = nil; call.err == nil {
			p.given, p.held, p.took = call.given, true, time.Since(began)
		}
	}()
}

// forget drops credentials that were refused. It reports whether others may be
// had.
func (p *plugin) forget() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	held := p.held
	p.held = false
	return held || p.call != nil
}

// close ends the program if it runs, and waits for that. p may be nil.
func (p *plugin) close() {
	if p == nil {
		return
	}
	p.mu.Lock()
	call := p.call
	p.closed = true
	p.mu.Unlock()
	if call != nil {
		call.stop()
		<-call.done
	}
}

func (p *plugin) run(ctx context.Context) (credential, error) {
	spec := map[string]any{"interactive": false}
	if p.cluster != nil {
		spec["cluster"] = p.cluster
	}
	info, err := json.Marshal(map[string]any{"apiVersion": p.version, "kind": "ExecCredential", "spec": spec})
	if err != nil {
		return credential{}, err
	}
	var out, errs limited
	cmd := exec.CommandContext(ctx, p.command, p.args...)
	cmd.Env = append(append(os.Environ(), p.env...), "KUBERNETES_EXEC_INFO="+string(info))
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &out, &errs, time.Second
	err = cmd.Run()
	if out.err != nil {
		return credential{}, out.err
	}
	if err != nil {
		if errors.Is(err, exec.ErrNotFound) || errors.Is(err, os.ErrNotExist) {
			return credential{}, fmt.Errorf("it is not installed here; %s", cmp.Or(strings.TrimSpace(p.hint), "install it, or use another user of the kubeconfig"))
		}
		return credential{}, fmt.Errorf("%w: %s", cmp.Or(ctx.Err(), err), cmp.Or(lastLine(errs.text.Bytes()), "it says nothing"))
	}
	return parseCredential(out.text.Bytes())
}

// parseCredential reads what a plugin printed. Its errors never quote that.
func parseCredential(text []byte) (credential, error) {
	var said struct {
		Kind   string
		Status *credential
	}
	if err := json.Unmarshal(text, &said); err != nil {
		return credential{}, errors.New("it does not print JSON; an ExecCredential expected")
	}
	switch c := said.Status; {
	case said.Kind != "ExecCredential" || c == nil:
		return credential{}, errors.New("it does not print an ExecCredential with a status")
	case c.Token == "" && c.ClientCertificateData == "":
		return credential{}, errors.New("its status has neither a token nor a client certificate")
	case (c.ClientCertificateData == "") != (c.ClientKeyData == ""):
		return credential{}, errors.New("its status has only one of clientCertificateData and clientKeyData; both expected")
	default:
		return *c, nil
	}
}

func lastLine(text []byte) string {
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	line := []rune(strings.TrimSpace(lines[len(lines)-1]))
	return string(line[:min(len(line), 200)])
}

// A limited buffer takes pluginBytes, and refuses more.
type limited struct {
	text bytes.Buffer
	err  error
}

func (l *limited) Write(p []byte) (int, error) {
	if l.text.Len()+len(p) > pluginBytes {
		l.err = fmt.Errorf("it prints more than %d bytes", pluginBytes)
		return 0, l.err
	}
	return l.text.Write(p)
}
