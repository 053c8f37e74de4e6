// Package file is the adapter for files that list services. The files are in
// edgecache's own form, as YAML or JSON, or have target groups as in
// Prometheus' file_sd, or are the usual files of MCP servers.
//
// # What counts as an answer
//
// All files that Options.Path names are one registry. If a file is missing, too
// large or cannot be parsed, lookups of its services end with a
// registry.UpstreamError. The engine then serves what it holds and tells the
// age. The adapter itself never answers from a file's earlier content, because
// nobody could see the age of such an answer. If no file can be read, the
// registry has failed. An empty list is a valid answer, and a name that a
// readable file no longer has is gone.
//
// Writers should replace files by rename. The adapter reads a file that is
// written in place only once it stays unchanged, and believes two seconds later
// that missing services are gone.
package file

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// These are the values of Options.Format.
const (
	FormatAuto       = "auto"       // by the content of each file
	FormatNative     = "native"     // {"services": […]}
	FormatPrometheus = "prometheus" // [{"targets": […], "labels": {…}}]
)

// Options configure a Source. The tagged fields are keys of a registry in the
// configuration.
type Options struct {
	// Path names files, directories (for their *.yaml, *.yml and *.json) or
	// globs. A directory or glob without any file is an error, because a
	// missing mount is more likely than the wish to have no services.
	Path   registry.Strings `yaml:"path"`
	Format string           `yaml:"format"` // auto, native or prometheus; "": auto
	// Poll is the time between two checks of the files, for file systems that
	// report no changes; 0 means 30 s.
	Poll time.Duration `yaml:"poll"`
	// Service names the target groups that have no label for it. If it is "",
	// they get the name of their file without its extension.
	Service string `yaml:"service"`

	Name      string         `yaml:"-"` // name of the registry, for errors
	Documents bool           `yaml:"-"` // services from Prometheus files get their groups as their document
	Logger    *slog.Logger   `yaml:"-"` // nil: discard
	Trace     registry.Trace `yaml:"-"` // nil: off
}

func (o Options) withDefaults() Options {
	o.Path = slices.Clone(o.Path)
	if o.Format == "" {
		o.Format = FormatAuto
	}
	if o.Poll == 0 {
		o.Poll = 30 * time.Second
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o
}

// Validate returns all mistakes in o at once, each beginning with its key.
func (o Options) Validate() error {
	var errs []error
	if len(o.Path) == 0 {
		errs = append(errs, errors.New("path: a file, directory or glob expected"))
	}
	for _, path := range o.Path {
		if err := checkPattern(path); err != nil {
			errs = append(errs, fmt.Errorf("path: %w", err))
		}
	}
	if formats := []string{"", FormatAuto, FormatNative, FormatPrometheus}; !slices.Contains(formats, o.Format) {
		errs = append(errs, fmt.Errorf("format: %q: one of %s expected", o.Format, strings.Join(formats[1:], ", ")))
	}
	if o.Poll < 0 {
		errs = append(errs, fmt.Errorf("poll: %v: a positive duration expected", o.Poll))
	}
	return errors.Join(errs...)
}

// A Source answers lookups from files. It is safe for concurrent use.
type Source struct {
	o     Options
	alive time.Duration // see the constant

	// turn holds a token while a caller reads the files, and protects looked and roots.
	// It is a channel and not a mutex, so that a waiting caller can give up.
	turn   chan struct{}
	looked time.Time             // the time at which the look that led to state began
	roots  stamp                 // the directories of the paths at that time
	state  atomic.Pointer[state] // nil before the first look
	blind  atomic.Bool           // whether the log says already that changes cannot be watched

	reread atomic.Pointer[chan struct{}] // Reread closes and replaces it
}

// A state is the result of looking at the files.
type state struct {
	stamp    stamp
	wrong    map[string]error    // errors of paths and files that could not be found or opened
	contents map[string]*content // by path
	files    map[string]bool     // names of the files and their link targets, without directories
	holders  map[string]stamp    // the files that have each name; nil: lookups check all files
	snapshot *snapshot           // nil if err is set
	err      error               // set if no file can be read
	dirs     []string            // directories to watch
}

// New returns a source for the files. The first lookup or watch reads them.
func New(o Options) (*Source, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	s := &Source{o: o.withDefaults(), alive: alive, turn: make(chan struct{}, 1)}
	s.reread.Store(new(make(chan struct{})))
	return s, nil
}

// Reread makes the watches read all files now, as they do once in each Options.Poll. That
// finds a change of which the file system has not told.
func (s *Source) Reread() { close(*s.reread.Swap(new(make(chan struct{})))) }

// Can implements registry.Source. Revisions of files are content hashes, so
// they have no order. A name that disappears was always removed deliberately.
func (s *Source) Can() registry.Capabilities {
	return registry.Capabilities{List: true, Watch: true, WatchAll: true, WatchList: true, PushEmpty: true, Local: true}
}

// Identity identifies the configuration of the files. A source with another
// identity may give another answer for the same name.
func (s *Source) Identity() string {
	return fmt.Sprintf("file %s %q", s.o.Format, []string(s.o.Path))
}

// Close returns nil, because only a Watch keeps anything open, and that ends
// with its context.
func (s *Source) Close() error { return nil }

// Lookup implements registry.Source. It checks whether the files have changed,
// and reads them if they have. Among many files, it may check only those of the name,
// and then attests when it last checked the others.
func (s *Source) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	snap, err := s.traced(ctx, name)
	if err != nil {
		return nil, err
	}
	rec := snap.records[name]
	switch {
	case rec == nil && snap.unread[name] != nil:
		return nil, s.unreadable(snap.unread[name])
	case rec == nil && snap.unknown != nil:
		return nil, s.unreadable(fmt.Errorf("it may be in a file that could not be read yet: %w", snap.unknown))
	case rec == nil:
		return nil, fmt.Errorf("%s: %w", name, registry.ErrNotFound)
	case have != nil && have.Revision == rec.Revision:
		return nil, registry.ErrNotModified
	}
	return clone(rec), nil
}

// List implements registry.Lister.
func (s *Source) List(ctx context.Context) ([]string, error) {
	snap, err := s.traced(ctx, "")
	if err != nil {
		return nil, err
	}
	if snap.unknown != nil {
		return slices.Clone(snap.names), fmt.Errorf("%w: %w", registry.ErrIncomplete, snap.unknown)
	}
	return slices.Clone(snap.names), nil
}

// LeftOut returns how many records of the files have no usable name, and the first reason.
func (s *Source) LeftOut() (records int, first error) {
	st := s.state.Load()
	if st == nil || st.snapshot == nil || len(st.snapshot.nameless) == 0 {
		return 0, nil
	}
	return len(st.snapshot.nameless), st.snapshot.nameless[0]
}

func (s *Source) traced(ctx context.Context, name string) (*snapshot, error) {
	ctx, end := s.o.Trace.Start(ctx, "upstream", registry.Key{Registry: s.o.Name, Name: name})
	var st *state
	var err error
	if name != "" {
		st = s.glance(ctx, name)
	}
	if st == nil {
		st, err = s.look(ctx, false)
	}
	if err == nil {
		err = st.err
	}
	end(err)
	if err != nil {
		return nil, err
	}
	return st.snapshot, nil
}

// fail wraps err as a failure of this registry.
func (s *Source) fail(err error) error {
	return &registry.UpstreamError{Registry: s.o.Name, Timeout: errors.Is(err, context.DeadlineExceeded), Err: err}
}

// unreadable wraps err as a failure of a single name.
func (s *Source) unreadable(err error) error {
	return &registry.UpstreamError{Registry: s.o.Name, NameOnly: true, Err: err}
}

// clone returns a copy of rec that the caller may change. The copy shares the
// documents, which nobody changes.
func clone(rec *registry.Record) *registry.Record {
	out := &registry.Record{
		Key: rec.Key, Revision: rec.Revision, Instances: slices.Clone(rec.Instances), Versions: slices.Clone(rec.Versions),
		Metadata: slices.Clone(rec.Metadata), Document: rec.Document, MediaType: rec.MediaType,
		Tags: slices.Clone(rec.Tags), Wishes: rec.Wishes, DataErrors: slices.Clone(rec.DataErrors),
	}
	for i := range out.Instances {
		in := &out.Instances[i]
		in.Endpoints, in.Tags, in.Metadata = slices.Clone(in.Endpoints), slices.Clone(in.Tags), slices.Clone(in.Metadata)
	}
	for i := range out.Versions {
		v := &out.Versions[i]
		v.Labels, v.Metadata = slices.Clone(v.Labels), slices.Clone(v.Metadata)
	}
	return out
}
