package adapter

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/guest"
)

// asCase returns the case that makes this call.
func (c *call) asCase() (k Case) {
	switch {
	case c.commit != nil:
		k.Watch = time.Millisecond
	case c.polls:
		if k.Poll = c.from; c.from == nil {
			k.Poll = new(string)
		}
	case c.name == "":
		k.List = &[]string{}
	default:
		if k.Lookup = c.name; c.have != nil {
			k.Have = *c.have
		}
	}
	return k
}

// replay returns the tape of a call that has failed as a replay. It does not change the tape, because all
// who have waited for one poll share its error.
func (t *tape) replay(o *Options) *guest.Replay {
	if t.err != nil {
		return &guest.Replay{Err: t.err}
	}
	c := t.call
	c.Name, c.Now, c.Succeeds = "the call that failed", t.began.UTC().Truncate(time.Millisecond).Format(time.RFC3339Nano), true
	if c.Watch > 0 {
		c.Watch += time.Since(t.began).Truncate(time.Millisecond)
	}
	config, secrets := o.Config, o.Secrets
	return &guest.Replay{Size: mostTaped - t.room, Fixture: func() (any, error) {
		f := &Fixture{Config: config, Secrets: map[string]string{}, Cases: []Case{c}}
		for name, s := range secrets {
			if s.Reveal { // the guest may have read it in an earlier call
				f.Secrets[name], _ = outbound.ReadSecret(s.File) // it only gets a placeholder
			}
		}
		t.fill(f)
		return f, nil
	}}
}

// fill adds what is on the tape to a fixture, and then replaces all its secrets. It does
// not change the tape.
func (t *tape) fill(f *Fixture) {
	var sent []string
	for _, k := range t.tracks {
		if k.request == nil {
			f.Sockets = append(f.Sockets, Socket{Open: k.socket, Error: k.outcome, Dialogue: k.dialogue()})
		} else {
			f.Exchanges, sent = append(f.Exchanges, k.exchange()), append(sent, secretsOf(k.request, string(k.body))...)
		}
	}
	f.DNS, f.Values = slices.Clone(t.queries), map[string]string{}
	for key, value := range t.values {
		if value != nil {
			f.Values[key] = *value
		}
	}
	f.redact(sent)
}

// silent reports whether the server had neither ended nor broken the stream.
func (k *track) silent() bool {
	return k.end == nil || outcomeOf(k.end) == "timeout" || errors.Is(k.end, context.Canceled)
}

func (k *track) dialogue() []Step {
	steps := slices.Clone(k.steps)
	if n := len(steps); n > 0 && !k.silent() {
		steps[n-1].Close, steps[n-1].Cut = k.end == io.EOF, k.end != io.EOF //nolint:errorlint // an end that is wrapped has cut something off
	}
	return steps
}

func (k *track) exchange() Exchange {
	e := Exchange{Request: k.request.Method + " " + k.request.URL.String(), Error: k.outcome, After: k.after, AnswerHeaders: maps.Clone(k.headers)}
	if len(k.body) > 0 && utf8.Valid(k.body) {
		e.Body = new(string(k.body))
	}
	if k.status != http.StatusOK {
		e.Status = k.status
	}
	steps := k.dialogue()
	e.StaysOpen = k.outcome == "" && k.silent() && (k.timed || k.end != nil)
	switch {
	case len(steps) > 1 || len(steps) == 1 && !utf8.Valid(steps[0].answer):
		e.Chunks, steps[len(steps)-1].Close = steps, false
	case len(steps) == 1:
		if e.Answer = string(steps[0].answer); steps[0].Cut {
			e.Cut = new(len(e.Answer))
		}
	}
	return e
}

// spell sets the fields of a step that are written to a file.
func (s *Step) spell() {
	s.Request, s.RequestHex = spelled(s.request)
	s.Answer, s.AnswerHex = spelled(s.answer)
}

// spelled returns bytes as text if people can read that, or else in hexadecimal.
func spelled(b []byte) (text, digits string) {
	if utf8.Valid(b) && !bytes.ContainsFunc(b, func(r rune) bool { return !unicode.IsPrint(r) && !unicode.IsSpace(r) }) {
		return string(b), ""
	}
	return "", hex.EncodeToString(b)
}
