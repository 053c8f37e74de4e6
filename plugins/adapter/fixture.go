package adapter

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/strictyaml"
)

// A Fixture is a test of an adapter. It has a configuration, the answers of the
// registry, and some cases with their expected results. The cases run one after
// the other.
type Fixture struct {
	Path      string         `yaml:"-"`
	Config    map[string]any `yaml:"config,omitempty"`
	Init      string         `yaml:"init,omitempty"` // the configuration must be refused with an error that contains this
	Exchanges []Exchange     `yaml:"exchanges,omitempty"`
	Cases     []Case         `yaml:"cases,omitempty"`
}

// An Exchange is a request and its answer. If several exchanges have the same
// request line, they are used in their order, and the last one again for all
// further requests.
type Exchange struct {
	Request string            `yaml:"request"`           // GET http://…
	Headers map[string]string `yaml:"headers,omitempty"` // headers that the request must have
	Body    *string           `yaml:"body,omitempty"`    // the body that the request must have; nil: any

	Status        int               `yaml:"status,omitempty"` // 0: 200
	AnswerHeaders map[string]string `yaml:"answer_headers,omitempty"`
	Answer        string            `yaml:"answer,omitempty"`
	File          string            `yaml:"file,omitempty"`  // a file beside the fixture with the answer's body, instead of Answer
	Cut           *int              `yaml:"cut,omitempty"`   // the connection breaks after this many bytes of the body
	Error         string            `yaml:"error,omitempty"` // unavailable, timeout or denied, instead of an answer
}

// broken is the rest of a body whose connection broke.
type broken struct{ err error }

func (b broken) Read([]byte) (int, error) { return 0, b.err }

// A Case is one call, and its expected result.
type Case struct {
	Name string `yaml:"name"`
	Now  string `yaml:"now,omitempty"` // RFC 3339; "": the time of the machine

	Lookup      string         `yaml:"lookup,omitempty"`
	Have        string         `yaml:"have,omitempty"` // the version that the cache holds
	Record      map[string]any `yaml:"record,omitempty"`
	Version     string         `yaml:"version,omitempty"` // the expected version; "": any
	NotFound    bool           `yaml:"not_found,omitempty"`
	NotModified bool           `yaml:"not_modified,omitempty"`

	List *[]string `yaml:"list,omitempty"` // the expected names, in any order

	Poll   *string `yaml:"poll,omitempty"` // the cursor; "": this is the first poll
	Emits  []Emit  `yaml:"emits,omitempty"`
	Cursor *string `yaml:"cursor,omitempty"`
	WaitMS *int64  `yaml:"wait_ms,omitempty"`

	Error string `yaml:"error,omitempty"` // the call must fail with an error that contains this

	record *registry.Record
	now    int64 // Now in Unix ms; 0: not set
}

// An Emit is one event that a poll must emit. One of its fields is set.
type Emit struct {
	Upsert     map[string]any `yaml:"upsert,omitempty"`
	Delete     string         `yaml:"delete,omitempty"`
	Invalidate string         `yaml:"invalidate,omitempty"`
	Again      bool           `yaml:"again,omitempty"`

	record *registry.Record
}

// ReadFixture reads a fixture from a YAML file.
func ReadFixture(path string) (*Fixture, error) {
	f := &Fixture{Path: path}
	if err := strictyaml.Read(path, f); err != nil {
		return nil, err
	}
	for i := range f.Exchanges {
		if err := f.Exchanges[i].read(filepath.Dir(path)); err != nil {
			return nil, fmt.Errorf("%s: exchanges[%d]: %w", path, i, err)
		}
	}
	for i := range f.Cases {
		if err := f.Cases[i].read(); err != nil {
			return nil, fmt.Errorf("%s: case %q: %w", path, f.Cases[i].Name, err)
		}
	}
	return f, nil
}

func (e *Exchange) read(dir string) error {
	switch e.Error {
	case "", "unavailable", "timeout", "denied":
	default:
		return fmt.Errorf("error: %q: unavailable, timeout or denied expected", e.Error)
	}
	if _, err := parseHead(e.Request, nil); err != nil {
		return fmt.Errorf("request: %w", err)
	}
	if e.File != "" {
		text, err := os.ReadFile(filepath.Join(dir, e.File))
		if err != nil {
			return err
		}
		e.Answer = string(text)
	}
	if e.Cut != nil && (*e.Cut < 0 || *e.Cut > len(e.Answer)) {
		return fmt.Errorf("cut: %d: 0 to %d expected, which the answer has", *e.Cut, len(e.Answer))
	}
	return nil
}

// answer returns the body of the answer, which may break off.
func (e *Exchange) answer() io.Reader {
	if e.Cut == nil {
		return strings.NewReader(e.Answer)
	}
	return io.MultiReader(strings.NewReader(e.Answer[:*e.Cut]), broken{io.ErrUnexpectedEOF})
}

func (c *Case) read() (err error) {
	if c.now, err = guest.ParseNow(c.Now); err != nil {
		return err
	}
	kinds := 0
	for _, is := range [...]bool{c.Lookup != "", c.List != nil, c.Poll != nil} {
		if is {
			kinds++
		}
	}
	if kinds != 1 {
		return errors.New("one of lookup, list and poll expected")
	}
	if c.Lookup != "" && c.Record == nil && !c.NotFound && !c.NotModified && c.Error == "" {
		return errors.New("one of record, not_found, not_modified and error expected")
	}
	if c.record, err = recordOf(c.Record); err != nil {
		return fmt.Errorf("record: %w", err)
	}
	for i := range c.Emits {
		e := &c.Emits[i]
		if e.record, err = recordOf(e.Upsert); err != nil {
			return fmt.Errorf("emits[%d].upsert: %w", i, err)
		}
	}
	return nil
}

func recordOf(form map[string]any) (*registry.Record, error) {
	if form == nil {
		return nil, nil
	}
	text, err := json.Marshal(form)
	if err != nil {
		return nil, err
	}
	return registry.ParseRecord(text)
}

// Place returns the path of the fixture's file.
func (f *Fixture) Place() string { return f.Path }

// Len returns the number of cases.
func (f *Fixture) Len() int { return len(f.Cases) }

// Run runs all cases on both engines of wazero. It returns an error for each
// result that was not expected.
func (f *Fixture) Run(m *guest.Module, logger *slog.Logger) []error {
	var errs []error
	for _, interpreted := range [...]bool{false, true} {
		engine := map[bool]string{false: "compiler", true: "interpreter"}[interpreted]
		add := func(err error) { errs = append(errs, fmt.Errorf("%s: %w", engine, err)) }
		t, err := NewTrial(m, f, interpreted, logger)
		if f.Init != "" {
			if wrong := guest.WantError(err, f.Init); wrong != nil {
				add(fmt.Errorf("the configuration: %w", wrong))
			}
		} else if err != nil {
			add(err)
		}
		if err != nil {
			continue
		}
		for i := range f.Cases {
			c := &f.Cases[i]
			out, err := t.Call(c)
			if err := errors.Join(t.script.fault(), c.judge(out, err)); err != nil {
				add(fmt.Errorf("%s: %w", c.Name, err))
			}
		}
		t.Close()
	}
	return errs
}

// judge returns an error if the result of a case was not expected.
func (c *Case) judge(out Outcome, err error) error {
	switch {
	case c.Error != "":
		if wrong := guest.WantError(err, c.Error); wrong != nil {
			return fmt.Errorf("it ended with %w", wrong)
		}
		return nil
	case c.NotFound && errors.Is(err, registry.ErrNotFound) || c.NotModified && errors.Is(err, registry.ErrNotModified):
		return nil
	case err != nil:
		return err
	case c.Lookup != "":
		return c.judgeRecord(out.Record)
	case c.List != nil:
		got, want := slices.Sorted(slices.Values(out.Names)), slices.Sorted(slices.Values(*c.List))
		if !slices.Equal(slices.Compact(got), want) {
			return fmt.Errorf("it lists %q, want %q", got, want)
		}
		return nil
	}
	return c.judgePoll(out.polled)
}

func (c *Case) judgeRecord(rec *registry.Record) error {
	switch {
	case c.NotFound || c.NotModified:
		return errors.New("it found a record, want that it does not")
	case c.Version != "" && rec.Revision.Token != c.Version:
		return fmt.Errorf("its version is %q, want %q", rec.Revision.Token, c.Version)
	}
	return alike(rec, c.record)
}

// alike returns an error that describes how a record differs from the expected
// one.
func alike(got, want *registry.Record) error {
	for _, rec := range [...]*registry.Record{got, want} {
		rec.Document = canonical(rec.Document)
		rec.Wishes.Expires = 0 // it depends on the time, so a fixture does not state it
		for i := range rec.Versions {
			rec.Versions[i].Document = canonical(rec.Versions[i].Document)
		}
	}
	if got.ContentHash() == want.ContentHash() && got.Wishes == want.Wishes {
		return nil
	}
	text := func(r *registry.Record) string {
		r.Seal(1)
		return fmt.Sprintf("%s, document %.200q, wishes %+v", registry.AppendAnswer(nil, r, &registry.Selection{All: true}, 0, false), r.Document, r.Wishes)
	}
	return fmt.Errorf("it is\n  %s\nwant\n  %s", text(got), text(want))
}

// canonical rewrites JSON so that equal values have equal texts.
func canonical(text []byte) []byte {
	var value any
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if len(text) == 0 || d.Decode(&value) != nil {
		return text
	}
	out, err := json.Marshal(value)
	if err != nil {
		return text
	}
	return out
}

func (c *Case) judgePoll(p polled) error {
	if len(p.emits) != len(c.Emits) {
		return fmt.Errorf("it emits %s, want %d", p.emits, len(c.Emits))
	}
	for i, e := range p.emits {
		want := &c.Emits[i]
		op, name := uint32(emitUpsert), ""
		switch {
		case want.Again:
			op = emitAnew
		case want.Delete != "":
			op, name = emitDelete, want.Delete
		case want.Invalidate != "":
			op, name = emitInvalidate, want.Invalidate
		case want.record != nil:
			name = want.record.Key.Name
		}
		if e.op != op || e.name != name {
			return fmt.Errorf("emit %d is %s, want operation %d of %s", i, e, op, name)
		}
		if e.op == emitUpsert {
			if err := alike(e.rec, want.record); err != nil {
				return fmt.Errorf("emit %d: %w", i, err)
			}
		}
	}
	if c.Cursor != nil && p.cursor != *c.Cursor {
		return fmt.Errorf("its cursor is %q, want %q", p.cursor, *c.Cursor)
	}
	if c.WaitMS != nil && p.wait != time.Duration(*c.WaitMS)*time.Millisecond {
		return fmt.Errorf("it wants to wait %s, want %v ms", p.wait, *c.WaitMS)
	}
	return nil
}
