package adapter

import (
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

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A Fixture is a test of an adapter. It has a configuration, the answers of the
// registry, and some cases with their expected results. The cases run one after
// the other.
type Fixture struct {
	Path      string            `yaml:"-"`
	Config    map[string]any    `yaml:"config,omitempty"`
	Secrets   map[string]string `yaml:"secrets,omitempty"` // what secret_get returns, by name
	Init      string            `yaml:"init,omitempty"`    // the configuration must be refused with an error that contains this
	Values    map[string]string `yaml:"values,omitempty"`  // what the module has kept before the first case
	Seed      string            `yaml:"seed,omitempty"`    // of the module's random bytes; "": they differ in each run
	Exchanges []Exchange        `yaml:"exchanges,omitempty"`
	Sockets   []Socket          `yaml:"sockets,omitempty"`
	DNS       []Query           `yaml:"dns,omitempty"`
	Cases     []Case            `yaml:"cases,omitempty"`
}

// An Exchange is a request and its answer. If several exchanges have the same
// request line, they are used in their order, and the last one again for all
// further requests.
type Exchange struct {
	Request string            `yaml:"request"`           // GET http://…
	Headers map[string]string `yaml:"headers,omitempty"` // headers that the request must have
	Body    *string           `yaml:"body,omitempty"`    // the body that the request must have; nil: any

	After time.Duration `yaml:"after,omitempty"` // the time until the answer begins, or until the error

	Status        int               `yaml:"status,omitempty"` // 0: 200
	AnswerHeaders map[string]string `yaml:"answer_headers,omitempty"`
	Answer        string            `yaml:"answer,omitempty"`
	File          string            `yaml:"file,omitempty"`  // a file beside the fixture with the answer's body, instead of Answer
	Cut           *int              `yaml:"cut,omitempty"`   // the connection breaks after this many bytes of the body
	Error         string            `yaml:"error,omitempty"` // unavailable, timeout or denied, instead of an answer

	Chunks    []Step `yaml:"chunks,omitempty"`     // further parts of the body, after Answer
	StaysOpen bool   `yaml:"stays_open,omitempty"` // the body never ends
}

// streams reports whether the body takes time.
func (e *Exchange) streams() bool { return len(e.Chunks) > 0 || e.StaysOpen }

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

	Watch      time.Duration `yaml:"watch,omitempty"`      // how long ec_watch runs, on the guest's clock
	Commits    []Commit      `yaml:"commits,omitempty"`    // all that have emits or are complete
	Heartbeats int           `yaml:"heartbeats,omitempty"` // the least number of others that follow a word of the registry

	Deliberate bool `yaml:"deliberate,omitempty"` // the lookup or poll must say that what it lacks was removed on purpose

	Succeeds bool   `yaml:"succeeds,omitempty"` // any result will do, but no failure
	Error    string `yaml:"error,omitempty"`    // the call must fail with an error that contains this

	record *registry.Record
	now    int64 // Now in Unix ms; 0: not set
	cause  string
	limit  time.Duration // of the call, on the real clock; 0: trialTime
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
	for i := range f.Sockets {
		if err := f.Sockets[i].read(); err != nil {
			return nil, fmt.Errorf("%s: sockets[%d]: %w", path, i, err)
		}
	}
	for i := range f.DNS {
		if err := f.DNS[i].read(); err != nil {
			return nil, fmt.Errorf("%s: dns[%d]: %w", path, i, err)
		}
	}
	for i := range f.Cases {
		f.Cases[i].Name = guest.CaseName(f.Cases[i].Name, i)
		if err := f.Cases[i].read(); err != nil {
			return nil, fmt.Errorf("%s: case %q: %w", path, f.Cases[i].Name, err)
		}
	}
	return f, nil
}

func (e *Exchange) read(dir string) error {
	if err := errors.Join(checkOutcome(e.Error), checkPause(e.After), readSteps("chunks", e.Chunks)); err != nil {
		return err
	}
	if slices.ContainsFunc(e.Chunks, func(s Step) bool { return len(s.request) > 0 }) {
		return errors.New("chunks: a chunk has no request")
	}
	if e.Cut != nil && e.streams() {
		return errors.New("cut: with chunks or stays_open, a last chunk with cut: true expected")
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
	for _, is := range [...]bool{c.Lookup != "", c.List != nil, c.Poll != nil, c.Watch > 0} {
		if is {
			kinds++
		}
	}
	if kinds != 1 {
		return errors.New("one of lookup, list, poll and watch expected")
	}
	if c.Lookup != "" && c.Record == nil && !c.NotFound && !c.NotModified && c.Error == "" && !c.Succeeds {
		return errors.New("one of record, not_found, not_modified and error expected")
	}
	if c.record, err = recordOf(c.Record); err != nil {
		return fmt.Errorf("record: %w", err)
	}
	for i := range c.Commits {
		if err := readEmits(c.Commits[i].Emits); err != nil {
			return fmt.Errorf("commits[%d].%w", i, err)
		}
	}
	return readEmits(c.Emits)
}

func readEmits(list []Emit) (err error) {
	for i := range list {
		e := &list[i]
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

// Run runs all cases. It returns an error for each distinct failure.
func (f *Fixture) Run(m *guest.Module, logger *slog.Logger) []error {
	return guest.Wrongs(f.Results(m, logger))
}

// Results starts the adapter and runs all cases.
func (f *Fixture) Results(m *guest.Module, logger *slog.Logger) []guest.Result {
	t, err := NewTrial(m, f, false, logger)
	results := []guest.Result{guest.StartResult(err, f.Init)}
	if err != nil {
		return results
	}
	defer t.Close()
	for i := range f.Cases {
		c := &f.Cases[i]
		out, err := t.Call(c)
		got := c.answered(out, err)
		fault, wrong := t.script.fault(), c.judge(out, err)
		cutShort := wrong != nil && (err != nil || len(out.watched.commits) < len(c.Commits))
		if fault == nil && cutShort && t.script.clock != nil {
			fault = t.script.clock.stalled
		}
		if wrong == nil {
			wrong = f.judgeUnasked(out.whole)
		}
		results = append(results, guest.Result{Case: c.Name, Answer: got, Failed: got.Error != "" && c.Error == "", Wrong: errors.Join(fault, wrong)})
	}
	results[0].Notices = t.gen.Stats.Notices()
	return results
}

// answered returns a case with the same call, which expects this result.
func (c *Case) answered(out Outcome, err error) *Case {
	got := &Case{Lookup: c.Lookup, List: c.List, Poll: c.Poll}
	out.Names = slices.Sorted(slices.Values(out.Names))
	if err := got.expect(out, err); err != nil {
		got.Error = err.Error()
	}
	if got.Error != "" {
		got.List = nil
	}
	return got
}
