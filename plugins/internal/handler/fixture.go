package handler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/plugins/guest"
)

const (
	fixtureOrigin = "http://mirror.test" // of a request whose URL is a path
	caseTime      = 30 * time.Second     // ends a case that waits for ever
)

// A Fixture is a test of a handler. Its cases run one after the other, in the same instance.
type Fixture struct {
	Path      string                       `yaml:"-"`
	Config    map[string]any               `yaml:"config,omitempty"`
	Allow     []string                     `yaml:"allow,omitempty"`    // as in the configuration
	Bindings  map[string]map[string]string `yaml:"bindings,omitempty"` // the values of each, by their keys
	Init      string                       `yaml:"init,omitempty"`     // the configuration must be refused with an error that contains this
	Exchanges []Exchange                   `yaml:"exchanges,omitempty"`
	Cases     []Case                       `yaml:"cases,omitempty"`
}

// An Exchange is a fetch, and what the mirror answers. Within a case, exchanges with the same
// request are used in their order, and the last one again for all further fetches.
type Exchange struct {
	Request string            `yaml:"request"`           // GET /path, or GET http://MIRROR/path
	Headers map[string]string `yaml:"headers,omitempty"` // that the fetch must have; "": it must lack that one
	Body    *string           `yaml:"body,omitempty"`    // that the fetch must have; nil: any

	Status        int               `yaml:"status,omitempty"` // 0: 200
	AnswerHeaders map[string]string `yaml:"answer_headers,omitempty"`
	Answer        string            `yaml:"answer,omitempty"`
	File          string            `yaml:"file,omitempty"` // a file beside the fixture, instead of Answer
}

// A Case is a client's request, and the expected response.
type Case struct {
	Name string `yaml:"name"`
	Now  string `yaml:"now,omitempty"` // RFC 3339; "": the time of the machine

	Request   string            `yaml:"request"` // a method, and a path or a URL
	Headers   map[string]string `yaml:"headers,omitempty"`
	Body      *string           `yaml:"body,omitempty"`
	IP        string            `yaml:"ip,omitempty"`
	Token     string            `yaml:"token,omitempty"`
	Exchanges []Exchange        `yaml:"exchanges,omitempty"` // they replace the fixture's for the same requests

	Fetches       *[]string         `yaml:"fetches,omitempty"`        // exactly these, in any order; nil: any
	Status        int               `yaml:"status,omitempty"`         // 0: 200
	AnswerHeaders map[string]string `yaml:"answer_headers,omitempty"` // it may have more; "": it must lack that one
	Answer        *string           `yaml:"answer,omitempty"`         // JSON is compared by value; nil: any
	Contains      string            `yaml:"contains,omitempty"`
	Cacheable     *bool             `yaml:"cacheable,omitempty"` // the handler lets the node keep it; nil: either

	Admits *Admission `yaml:"admits,omitempty"` // the request must go on; nil: it must be answered

	Succeeds bool   `yaml:"succeeds,omitempty"` // any response will do, but no failure
	Error    string `yaml:"error,omitempty"`    // the call must fail with an error that contains this

	method string
	url    *url.URL
	now    int64 // Now in Unix ms; 0: not set
}

// An Admission is the expected verdict of a guard.
type Admission struct {
	Until   string            `yaml:"until,omitempty"`    // RFC 3339; "": any
	AllURLs *bool             `yaml:"all_urls,omitempty"` // it has not seen the URL; nil: either
	Headers map[string]string `yaml:"headers,omitempty"`  // with which the request goes on; it may have more; "": it must lack that one

	until int64 // in Unix ms
}

// ReadFixture reads a fixture from a YAML file.
func ReadFixture(path string) (*Fixture, error) {
	f := &Fixture{Path: path}
	if err := strictyaml.Read(path, f); err != nil {
		return nil, err
	}
	if err := readExchanges(f.Exchanges, filepath.Dir(path)); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for i := range f.Cases {
		c := &f.Cases[i]
		c.Name = guest.CaseName(cmp.Or(c.Name, c.Request), i)
		if err := cmp.Or(c.read(), readExchanges(c.Exchanges, filepath.Dir(path))); err != nil {
			return nil, fmt.Errorf("%s: case %q: %w", path, c.Name, err)
		}
	}
	if len(f.Cases) == 0 && f.Init == "" {
		return nil, fmt.Errorf("%s: cases or init expected", path)
	}
	return f, nil
}

func readExchanges(list []Exchange, dir string) error {
	for i := range list {
		e := &list[i]
		_, _, err := parseRequest(e.Request)
		if err == nil && e.File != "" {
			var text []byte
			text, err = os.ReadFile(filepath.Join(dir, e.File))
			e.Answer = string(text)
		}
		if err != nil {
			return fmt.Errorf("exchanges[%d]: %w", i, err)
		}
	}
	return nil
}

func (c *Case) read() (err error) {
	if c.now, err = guest.ParseNow(c.Now); err != nil {
		return err
	}
	if _, err := netip.ParseAddr(c.IP); c.IP != "" && err != nil {
		return fmt.Errorf("ip: %q: an IP address expected", c.IP)
	}
	if c.Admits != nil {
		if c.Admits.until, err = guest.ParseNow(c.Admits.Until); err != nil {
			return fmt.Errorf("admits.until: %q: a time such as 2027-01-01T00:00:00Z expected", c.Admits.Until)
		}
		if c.Status != 0 || c.AnswerHeaders != nil || c.Answer != nil || c.Contains != "" {
			return errors.New("admits: an admitted request has no answer yet; either admits or the keys of an answer expected")
		}
	}
	c.method, c.url, err = parseRequest(c.Request)
	return err
}

// parseRequest returns an absolute URL.
func parseRequest(line string) (method string, u *url.URL, err error) {
	method, target, _ := strings.Cut(line, " ")
	if strings.HasPrefix(target, "/") {
		target = fixtureOrigin + target
	}
	if u, err = url.Parse(target); err != nil || u.Host == "" || method != strings.ToUpper(method) {
		return "", nil, fmt.Errorf("request: %q: a method, and a path or a URL expected, as in GET /items?id=1", line)
	}
	return method, u, nil
}

// Place returns the path of the fixture's file.
func (f *Fixture) Place() string { return f.Path }

// Len returns the number of cases.
func (f *Fixture) Len() int { return len(f.Cases) }

// Run runs all cases. It returns an error for each distinct failure.
func (f *Fixture) Run(m *guest.Module, logger *slog.Logger) []error {
	return guest.Wrongs(f.Results(m, logger))
}

// RunLarge does nothing, because a handler sees no service.
func (f *Fixture) RunLarge(*guest.Module, int, *slog.Logger) (size string, err error) { return "", nil }

// Results starts the handler and runs all cases.
func (f *Fixture) Results(m *guest.Module, logger *slog.Logger) []guest.Result {
	t, err := f.start(m, logger)
	results := []guest.Result{guest.StartResult(err, f.Init)}
	if err != nil {
		return results
	}
	defer t.close()
	for i := range f.Cases {
		c := &f.Cases[i]
		got, fault := t.call(c)
		results = append(results, guest.Result{Case: c.Name, Answer: got.shown(), Failed: got.err != nil && c.Error == "", Wrong: errors.Join(fault, c.judge(got))})
	}
	results[0].Notices = t.handler.Stats.Notices()
	return results
}

// Bench gives measure a function that runs a case once, for each case.
func (f *Fixture) Bench(m *guest.Module, measure func(name string, once func() error)) {
	t, err := f.start(m, slog.New(slog.DiscardHandler))
	if err != nil {
		return // Run reports that
	}
	defer t.close()
	for i := range f.Cases {
		measure(f.Cases[i].Name, func() error {
			got, _ := t.call(&f.Cases[i]) // Run reports a wrong fetch
			return got.err
		})
	}
}

// A fixtureRun is a handler that runs the cases of a fixture.
type fixtureRun struct {
	handler *Handler
	fixture *Fixture
}

func (f *Fixture) start(m *guest.Module, logger *slog.Logger) (*fixtureRun, error) {
	h, err := New(m, Options{Name: m.Manifest.Name, Config: f.Config, Bindings: slices.Sorted(maps.Keys(f.Bindings)), Pool: 1, Logger: logger, Stats: &guest.Stats{}})
	return &fixtureRun{h, f}, err
}

func (t *fixtureRun) close() {
	t.handler.Close()
	<-t.handler.Done()
}

// call runs a case. fault names the fetches that the fixture does not expect.
func (t *fixtureRun) call(c *Case) (got *outcome, fault error) {
	ctx, cancel := context.WithTimeout(context.Background(), caseTime)
	defer cancel()
	t.handler.Stand(c.now)
	call := newFixtureCall(t.fixture, c)
	result, err := t.handler.Handle(ctx, call)
	got = &outcome{}
	if err == nil {
		got.status, got.header = result.Status, result.Header
		got.cacheable = result.Cacheable && !result.Volatile && call.Method() == "GET"
		got.body, err = result.Body.LoadUpTo(t.handler.limits.body, nil)
	}
	if err == nil && result.Verdict != nil {
		got = call.admitted(result)
	}
	if result != nil && result.Done != nil { // its later fetches count too
		got.cacheable = false
		<-result.Done
	}
	got.fetches, fault = call.end()
	got.err = err
	return got, fault
}
