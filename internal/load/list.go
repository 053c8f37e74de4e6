package load

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

// ListOptions say which requests of a file are sent.
type ListOptions struct {
	Writes bool   // also those with other methods than GET, HEAD and OPTIONS
	Mirror string // only those to this mirror, in a log of edgecache
}

// A Survey says what a file of requests has.
type Survey struct {
	Log        bool      `json:"log"`          // it is an access log
	Requests   int64     `json:"requests"`     // that can be sent
	Writes     int64     `json:"writes"`       // which are left out
	NoQuery    int64     `json:"no_query"`     // left out, because edgecache's log does not keep their query
	Others     int64     `json:"others"`       // lines of a log with other messages, or of other mirrors
	Unreadable int64     `json:"unreadable"`   // lines
	Examples   []BadLine `json:"examples"`     // the first unreadable lines
	SpanS      float64   `json:"span_s"`       // from a log's first request to its last; 0: it has no times, or not in order
	OutOfOrder int64     `json:"out_of_order"` // requests without a time, or over a minute older than one before them
}

// A BadLine is a line that cannot be read. Its text is not kept, since it may
// have a secret anywhere.
type BadLine struct {
	Line   int    `json:"line"`
	Reason string `json:"reason"`
}

const (
	// mostKept bounds the memory of a list, in bytes. A longer one is read again
	// while it is sent.
	mostKept     = 16 << 20
	requestBytes = 200 // what a request takes beside its texts
	mostExamples = 5
)

// A List is a file of requests: URLs, paths, vegeta's targets, or an access log.
// It may be compressed with gzip.
type List struct {
	Survey
	options   ListOptions
	file      *os.File
	text      *io.SectionReader // ends where the file did at first, since the test may add to a log
	zipped    bool
	kept      []*request // nil: too many
	perServer map[string]int64
	paths     bool   // some requests name no server
	host      string // the first that a line names
	hosts     bool   // another line names another
}

// OpenList reads a file of requests through, so that its mistakes and its servers
// are known before the first request. Close must be called if there is no error.
func OpenList(ctx context.Context, path string, o ListOptions) (*List, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	l := &List{options: o, file: file, perServer: map[string]int64{}}
	if err = l.open(); err == nil {
		err = l.survey(ctx)
	}
	if err != nil {
		l.Close()
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return l, nil
}

// Close closes the file.
func (l *List) Close() { _ = l.file.Close() } // nothing was written

// open finds out how the text is stored. What cannot be read twice as it is, a
// pipe or UTF-16, is held in memory.
func (l *List) open() error {
	info, err := l.file.Stat()
	if err != nil {
		return err
	}
	l.text = io.NewSectionReader(l.file, 0, info.Size())
	if !info.Mode().IsRegular() {
		if err := l.hold(l.file, func(b []byte) []byte { return b }); err != nil {
			return err
		}
	}
	head := make([]byte, 2)
	_, _ = l.text.ReadAt(head, 0) // the survey meets the same error
	switch string(head) {
	case "\x1f\x8b":
		l.zipped = true
	case "\xff\xfe", "\xfe\xff":
		return l.hold(l.text, textfile.Decode)
	}
	return nil
}

func (l *List) hold(from io.Reader, decode func([]byte) []byte) error {
	text, err := io.ReadAll(io.LimitReader(from, textfile.MaxBytes+1))
	if err != nil {
		return err
	}
	if len(text) > textfile.MaxBytes {
		return fmt.Errorf("more than %d MiB: a regular file in UTF-8 expected, plain or with gzip", textfile.MaxBytes>>20)
	}
	text = decode(text)
	l.text = io.NewSectionReader(bytes.NewReader(text), 0, int64(len(text)))
	return nil
}

// read returns a reader at the first line.
func (l *List) read() *reader {
	var text io.Reader = io.NewSectionReader(l.text, 0, l.text.Size())
	if l.zipped {
		unzipped, err := gzip.NewReader(text)
		if err != nil {
			return &reader{err: err}
		}
		text = unzipped
	}
	r := newReader(text, l.options)
	r.Log = l.Log
	return r
}

func (l *List) survey(ctx context.Context) error {
	r, size := l.read(), 0
	defer context.AfterFunc(ctx, l.Close)() // so that Ctrl-C ends the reading
	for q := r.next(); q != nil; q = r.next() {
		if size += q.size(); size <= mostKept {
			l.kept = append(l.kept, q)
		} else {
			l.kept = nil
		}
		l.host = cmp.Or(l.host, q.host)
		l.hosts = l.hosts || q.host != "" && q.host != l.host
		if q.server == "" {
			l.paths = true
		} else if len(l.perServer) <= mostNodes {
			l.perServer[q.server]++
		}
	}
	if errors.Is(r.err, errIsLog) {
		l.Log, l.kept, l.paths, l.host, l.hosts = true, nil, false, "", false
		clear(l.perServer)
		return l.survey(ctx)
	}
	if l.Survey = r.Survey; l.OutOfOrder == 0 {
		l.SpanS = r.clock.latest.Seconds()
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case r.err != nil:
		return r.err
	case r.logLead < 0:
		return errors.New("URLs or targets with some lines of an access log among them; one or the other expected")
	case l.options.Mirror != "" && len(r.mirrors) > 0 && l.Requests+l.Writes+l.NoQuery == 0:
		return fmt.Errorf("the log has no request to the mirror %q, only to %s", l.options.Mirror, strings.Join(r.mirrors, ", "))
	case l.Requests == 0 && l.Writes > 0:
		return errors.New(strings.Join(append([]string{"no request to send: the writes in a file are sent only with --writes"}, l.LeftOut()...), "\n"))
	case l.options.Mirror == "" && len(r.mirrors) > 1:
		return fmt.Errorf("the log has the mirrors %s: --mirror chooses one", strings.Join(r.mirrors, ", "))
	case l.Requests == 0:
		return errors.New(strings.Join(append([]string{"no request to send; URLs, paths, vegeta's targets, or an access log expected"}, l.LeftOut()...), "\n"))
	}
	return nil
}

// LeftOut says which lines are not sent, and why.
func (s *Survey) LeftOut() (notes []string) {
	note := func(n int64, what string) {
		if n > 0 {
			notes = append(notes, fmt.Sprintf("left out: %d %s", n, what))
		}
	}
	note(s.Writes, "with a write; --writes sends them")
	note(s.NoQuery, "with a query, which edgecache's log does not keep")
	note(s.Others, "with another message, or of another mirror")
	note(s.Unreadable, "unreadable")
	for _, bad := range s.Examples {
		notes = append(notes, fmt.Sprintf("  line %d: %s", bad.Line, bad.Reason))
	}
	return notes
}

// Damaged reports whether requests are missing because their lines are unreadable. Each log has
// some such lines, since it also records what clients sent that was no request.
func (s *Survey) Damaged() bool { return s.Unreadable > 0 && (!s.Log || s.Unreadable > s.Requests) }

// Host returns the first host that a line names, or "", and whether other lines name others.
func (l *List) Host() (first string, several bool) { return l.host, l.hosts }

func (l *List) servers() []string { return slices.Sorted(maps.Keys(l.perServer)) }

// span returns the time from the first request of a log to its last.
func (s *Survey) span() time.Duration { return time.Duration(s.SpanS * float64(time.Second)) }

// listed is the source of the requests in a List. Each node goes through the
// whole list and takes its own, so that none waits for another.
type listed struct {
	list   *List
	once   bool
	own    func(index int64, q *request) bool
	index  int64
	reader *reader // nil if the list is kept
	err    error
}

func (o *Options) listed(node, nodes int) *listed {
	l := &listed{list: o.List, once: o.Once, own: func(i int64, _ *request) bool { return i%int64(nodes) == int64(node) }}
	if o.byServer {
		l.own = func(_ int64, q *request) bool { return q.server == o.Nodes[node] }
	}
	return l
}

func (l *listed) next() (item, bool) {
	for range l.list.Requests + mostNodes { // its next request is no further away, unless the file has changed
		if l.once && l.index == l.list.Requests {
			return item{}, false
		}
		it := item{index: l.index, request: l.at(l.index % l.list.Requests)}
		if l.index++; it.request == nil {
			break
		}
		if l.own(it.index, it.request) {
			return it, true
		}
	}
	l.err = errors.New("the file of requests has changed during the test")
	return item{}, false
}

// at returns request i, which is the first or follows the one before.
func (l *listed) at(i int64) *request {
	if l.list.kept != nil {
		return l.list.kept[i]
	}
	if i == 0 {
		l.reader = l.list.read()
	}
	return l.reader.next()
}
