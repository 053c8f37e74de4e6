package adapter

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"sync"
	"unicode/utf8"

	"github.com/goccy/go-yaml"

	"github.com/edgecache/edgecache/origin"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// Record runs an adapter against its real registry. It returns a fixture with
// the requests, the answers, and the results of the calls. Of the cases, only
// the calls count, and not their expected results. The headers of requests are
// not recorded, and placeholders replace all values that are named like secrets.
func Record(ctx context.Context, m *guest.Module, o Options, cases []Case, logger *slog.Logger) (*Fixture, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o.Name, o.Pool = m.Manifest.Name, 1
	counts := &guest.Stats{}
	out, err := newSender(&m.Manifest, &o, counts)
	if err != nil {
		return nil, err
	}
	r := &recorder{inner: out.transport, answers: map[*http.Response]int{}}
	out.transport, out.reads = r, r.reads
	out.known = nil // expected errors need placeholders, like the rest of the fixture
	g, err := newGeneration(&o, m, out, openKeep("", "", logger), logger, counts)
	if err != nil {
		return nil, err
	}
	t := &Trial{gen: g}
	defer t.Close()
	f := &Fixture{Config: o.Config}
	for _, c := range cases {
		out, err := t.call(ctx, &c)
		if err := errors.Join(r.failed(), c.expect(out, err)); err != nil {
			return nil, fmt.Errorf("%s: %w", c.Name, err)
		}
		f.Cases = append(f.Cases, c)
	}
	f.Exchanges = r.exchanges
	f.redact(r.secrets)
	return f, nil
}

// Write writes the fixture to a file.
func (f *Fixture) Write(path string) error {
	text, err := yaml.Marshal(f)
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644)
}

// expect sets the result of a case as the expected one.
func (c *Case) expect(out Outcome, err error) error {
	switch {
	case errors.Is(err, registry.ErrNotFound):
		c.NotFound = true
	case errors.Is(err, registry.ErrNotModified):
		c.NotModified = true
	case err != nil:
		c.Error = err.Error()
	case c.Lookup != "":
		c.Version = out.Record.Revision.Token
		c.Record, err = formOf(out.answer, c.Lookup)
		return err
	case c.List != nil:
		c.List = &out.Names
	default:
		return c.expectPoll(out.polled)
	}
	return nil
}

func (c *Case) expectPoll(p polled) error {
	wait := p.wait.Milliseconds()
	c.Cursor, c.WaitMS = &p.cursor, &wait
	for _, e := range p.emits {
		var said Emit
		switch e.op {
		case emitAnew:
			said.Again = true
		case emitDelete:
			said.Delete = e.name
		case emitInvalidate:
			said.Invalidate = e.name
		default:
			var err error
			if said.Upsert, err = formOf(e.text, e.name); err != nil {
				return err
			}
		}
		c.Emits = append(c.Emits, said)
	}
	return nil
}

// formOf reads the JSON form of a record. In a fixture, the record must have
// its name, which the guest's answer may leave out.
func formOf(text []byte, name string) (form map[string]any, err error) {
	if err := json.Unmarshal(text, &form); err != nil {
		return nil, err
	}
	form["name"] = name
	return whole(form).(map[string]any), nil
}

// whole turns numbers without a fraction into integers, so that YAML writes
// them without a decimal point.
func whole(value any) any {
	switch v := value.(type) {
	case map[string]any:
		for key := range v {
			v[key] = whole(v[key])
		}
	case []any:
		for i := range v {
			v[i] = whole(v[i])
		}
	case float64:
		if n := int64(v); float64(n) == v {
			return n
		}
	}
	return value
}

// A recorder forwards requests, and keeps them with their answers.
type recorder struct {
	inner http.RoundTripper

	mu        sync.Mutex // protects the fields below
	exchanges []Exchange
	secrets   []string               // of the requests
	answers   map[*http.Response]int // the index in exchanges of each answer
	err       error                  // why the exchanges cannot be written to a fixture
}

// reads adds a header that the guest reads to the recorded answer.
func (r *recorder) reads(answer *http.Response, name, value string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := &r.exchanges[r.answers[answer]]
	if !utf8.ValidString(value) {
		r.err = fmt.Errorf("%s: the answer's header %s is not UTF-8, which a fixture cannot have", e.Request, name)
		return
	}
	e.AnswerHeaders[http.CanonicalHeaderKey(name)] = value
}

func (r *recorder) failed() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}

// RoundTrip implements [http.RoundTripper].
func (r *recorder) RoundTrip(req *http.Request) (*http.Response, error) {
	e := Exchange{Request: req.Method + " " + req.URL.String()}
	text := ""
	if req.Body != nil {
		body, _ := io.ReadAll(req.Body) // of bytes
		text = string(body)
		e.Body, req.Body = &text, io.NopCloser(bytes.NewReader(body))
	}
	res, err := r.inner.RoundTrip(req)
	if err == nil {
		err = e.take(res)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch _, denied := errors.AsType[origin.Denial](err); {
	case denied:
		e.Error = "denied"
	case req.Context().Err() != nil:
		e.Error = "timeout"
	case err != nil:
		e.Error = "unavailable"
	case !utf8.ValidString(e.Answer):
		r.err = fmt.Errorf("%s: the answer is not UTF-8, which a fixture cannot have", e.Request)
	}
	r.secrets = append(r.secrets, secretsOf(req, text)...)
	r.answers[res] = len(r.exchanges)
	r.exchanges = append(r.exchanges, e)
	return res, err
}

// take reads the whole answer into the exchange, and replaces its body, so that
// the guest can read it again.
func (e *Exchange) take(res *http.Response) error {
	body, broke := io.ReadAll(io.LimitReader(res.Body, maxReceived+1))
	_ = res.Body.Close()
	if broke != nil {
		if res.Request != nil && res.Request.Context().Err() != nil {
			return broke
		}
		n := len(body)
		e.Cut = &n
	}
	e.Status, e.Answer, e.AnswerHeaders = res.StatusCode, string(body), map[string]string{}
	res.Body = io.NopCloser(e.answer())
	return nil
}
