package load

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"
)

// A request is one in a file.
type request struct {
	line   int
	method string // "": that of the options
	server string // scheme://host; "": the line names none
	host   string // that the line names, for the header Host; "": none
	target string // path and query, as in a request line
	header http.Header
	body   []byte

	// Only a log has these.
	logged bool
	passed bool // edgecache did not use its cache for it
	status int
	at     time.Duration // since the first request
}

func (q *request) size() int {
	n := requestBytes + len(q.server) + len(q.host) + len(q.target) + len(q.body)
	for name, values := range q.header {
		for _, value := range values {
			n += requestBytes + len(name) + len(value)
		}
	}
	return n
}

func isRead(method string) bool { return method == "GET" || method == "HEAD" || method == "OPTIONS" }

const (
	longestLine   = 1 << 20
	mostMirrors   = 20
	byteOrderMark = "\ufeff"
)

var (
	errLong  = errors.New("longer than 1 MiB")
	errNoLog = errors.New("not a line of an access log, as other lines are")
	errIsLog = errors.New("a line of an access log among URLs")
)

// A reader yields the requests in a text, and counts the other lines.
type reader struct {
	Survey
	options ListOptions
	err     error
	mirrors []string
	clock   logClock

	lines    *bufio.Scanner
	number   int
	text     string
	again    bool // text was looked at, and belongs to the next request
	skipping bool // within a line that is too long
	tooLong  bool // of the present line
	logLead  int  // how many more lines are of a log than are URLs or targets
}

func newReader(text io.Reader, o ListOptions) *reader {
	r := &reader{options: o, lines: bufio.NewScanner(text), Survey: Survey{Examples: []BadLine{}}}
	r.lines.Buffer(make([]byte, 64<<10), 2*longestLine)
	r.lines.Split(r.split)
	return r
}

// split ends a line at the line end of any system, and drops the text of one that
// is too long.
func (r *reader) split(data []byte, last bool) (advance int, line []byte, err error) {
	end := bytes.IndexByte(data, '\n')
	if end < 0 {
		end = len(data)
	}
	if cr := bytes.IndexByte(data[:end], '\r'); cr >= 0 {
		end = cr
	}
	whole := end < len(data)-1 || bytes.HasSuffix(data, []byte("\n")) // a CR at the end may be half of a line end
	switch {
	case len(data) == 0:
		return 0, nil, nil
	case whole || last:
		advance = min(end+1, len(data))
		if bytes.HasPrefix(data[end:], []byte("\r\n")) {
			advance++
		}
		r.tooLong, r.skipping = r.skipping || end > longestLine, false
		return advance, data[:end], nil
	case end > longestLine:
		r.skipping = true
		return end - 1, nil, nil
	}
	return 0, nil, nil
}

// scan goes to the next line that is no comment.
func (r *reader) scan() bool {
	if r.again {
		r.again = false
		return true
	}
	for r.err == nil && r.lines.Scan() {
		r.number++
		r.text = strings.TrimSpace(strings.TrimLeft(r.lines.Text(), byteOrderMark+"\x00")) // logrotate's copytruncate leaves zeros
		if r.tooLong || !strings.HasPrefix(r.text, "#") {
			return true
		}
	}
	if r.err == nil {
		r.err = r.lines.Err()
	}
	return false
}

// next returns the next request that is to be sent, or nil at the end.
func (r *reader) next() *request {
	for r.scan() {
		if r.text == "" && !r.tooLong {
			continue
		}
		e, err := r.entry()
		if err != nil {
			if r.Unreadable++; len(r.Examples) < mostExamples {
				r.Examples = append(r.Examples, BadLine{e.line, err.Error()})
			}
		} else if r.wanted(&e) {
			r.Requests++
			return new(e.request)
		}
	}
	return nil
}

// entry reads the present line, and the lines that belong to it. One line of a log,
// anywhere, means that the text must be read as a log. So a fragment, or what a client has
// smuggled into a log, is never taken for a target with a server or a file.
func (r *reader) entry() (e entry, err error) {
	if r.tooLong {
		e.line = r.number
		return e, errLong
	}
	e, err = parseLine(r.text)
	e.line = r.number
	switch {
	case err != nil:
		return e, err
	case r.Log && e.logged:
		r.logLead++
	case r.Log:
		r.logLead--
		return e, errNoLog
	case e.logged:
		r.err = errIsLog
		return e, errIsLog
	}
	if e.continues {
		err = r.readRest(&e)
	}
	return e, err
}

// readRest reads the headers and the body that follow a target of vegeta.
func (r *reader) readRest(e *entry) (err error) {
	for size := 0; r.scan() && r.text != ""; {
		var wrong error
		switch size += len(r.text); {
		case !r.tooLong && !isHeaderLine(r.text) && r.text[0] != '@':
			r.again = true
			return err
		case r.tooLong || size > longestLine:
			wrong = errLong
		case r.text[0] == '@':
			if e.body, wrong = ReadBody(r.text[1:]); wrong != nil {
				wrong = errBodyFile
			}
		default:
			e.header, wrong = AddHeader(e.header, r.text)
		}
		if wrong != nil && err == nil {
			err, e.line = wrong, r.number
		}
	}
	return err
}

// writes reports whether the file makes a request a write. One without a method gets
// that of the command line.
func (q *request) writes() bool {
	methods := slices.Concat([]string{q.method}, q.header["X-Http-Method-Override"], q.header["X-Http-Method"], q.header["X-Method-Override"])
	return slices.ContainsFunc(methods, func(m string) bool { return m != "" && !isRead(m) })
}

// wanted reports whether an entry is sent, and counts it if not. The format is a guess,
// so it has no say in whether a write is sent.
func (r *reader) wanted(e *entry) bool {
	if e.mirror != "" && len(r.mirrors) < mostMirrors && !slices.Contains(r.mirrors, e.mirror) {
		r.mirrors = append(r.mirrors, e.mirror)
	}
	otherMirror := r.options.Mirror != "" && e.mirror != r.options.Mirror
	switch {
	case e.logged && (e.method == "" || otherMirror):
		r.Others++
	case !r.options.Writes && e.writes():
		r.Writes++
	case !e.logged:
		return true
	case e.noQuery:
		r.NoQuery++
	default:
		var inOrder bool
		if e.at, inOrder = r.clock.since(e.time); !inOrder {
			r.OutOfOrder++
		}
		return true
	}
	return false
}
