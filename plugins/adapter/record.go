package adapter

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"slices"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/calls"
	"github.com/edgecache/edgecache/plugins/recording"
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
	out, err := newSender(&m.Manifest, &o, counts, nil)
	if err != nil {
		return nil, err
	}
	out.tape = newTape(math.MaxInt)
	out.tape.drains, out.chance.seed = true, rand.Text()
	out.known = nil // expected errors need placeholders, like the rest of the fixture
	f := &Fixture{Config: o.Config, Secrets: map[string]string{}}
	out.shown = func(name, text string) { f.Secrets[name] = text }
	g, err := newGeneration(&o, m, out, openKeep("", "", logger), logger, counts)
	if err != nil {
		return nil, err
	}
	t := &Trial{gen: g, made: new([]*Case)}
	defer t.Close()
	for _, c := range cases {
		out, err := t.call(ctx, &c)
		if err := c.expect(out, err); err != nil {
			return nil, fmt.Errorf("%s: %w", c.Name, err)
		}
		if said, ok := errors.AsType[*codeError](err); ok && t.gen.out.tape.troubled() {
			c.Error = calls.CodeNames[said.code] // the words of the network are not in the fixture
			c.cause = lastOutcome(counts)
		}
		f.Cases = append(f.Cases, c)
	}
	if out.chance.used {
		f.Seed = out.chance.seed
	}
	out.tape.fill(f)
	return f, nil
}

// lastOutcome returns how the guest's last request ended, in the host's words, which have
// no secrets.
func lastOutcome(s *guest.Stats) string {
	for _, line := range slices.Backward(s.Log(0).Lines) {
		if line.Outcome != "" {
			return line.Outcome
		}
	}
	return ""
}

// Cause returns what the network said when a recorded call failed, or "". Its fixture
// expects only the code.
func (c *Case) Cause() string { return c.cause }

// troubled reports whether a request had no answer, or a stream broke.
func (t *tape) troubled() bool {
	return slices.ContainsFunc(t.tracks, func(k *track) bool { return k.outcome != "" || k.end != nil && !errors.Is(k.end, io.EOF) }) ||
		slices.ContainsFunc(t.queries, func(q Query) bool { return q.Error != "" })
}

// Write writes the fixture to a file.
func (f *Fixture) Write(path string) error {
	text, err := recording.YAML(f)
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644)
}

// expect sets the result of a case as the expected one.
func (c *Case) expect(out Outcome, err error) error {
	c.Deliberate = out.deliberate
	for _, got := range out.watched.commits {
		list, err := got.emits.expected()
		if err != nil {
			return err
		}
		c.Commits = append(c.Commits, Commit{Complete: got.complete, Deliberate: got.deliberate, Emits: list})
	}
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
	case c.Poll != nil:
		return c.expectPoll(out.polled)
	}
	return nil
}

func (c *Case) expectPoll(p polled) (err error) {
	wait := p.wait.Milliseconds()
	c.Cursor, c.WaitMS = &p.cursor, &wait
	c.Emits, err = p.emits.expected()
	return err
}

// expected returns the emits as a fixture has them.
func (e emits) expected() (list []Emit, err error) {
	for _, e := range e {
		var said Emit
		switch e.op {
		case emitAnew:
			said.Again = true
		case emitDelete:
			said.Delete = e.name
		case emitInvalidate:
			said.Invalidate = e.name
		default:
			if said.Upsert, err = formOf(e.text, e.name); err != nil {
				return nil, err
			}
		}
		list = append(list, said)
	}
	return list, nil
}

// formOf reads the JSON form of a record. In a fixture, the record must have
// its name, which the guest's answer may leave out.
func formOf(text []byte, name string) (form map[string]any, err error) {
	if form, err = recording.Form(text); err == nil {
		form["name"] = name
	}
	return form, err
}
