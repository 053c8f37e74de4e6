package adapter

import (
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/descriptor"
)

const (
	mostTaped = 1 << 20                // bytes of one call in a node
	entrySize = 256                    // bytes that each entry of a tape is taken to cost besides its texts
	drainTime = 100 * time.Millisecond // for the rest of a body that the guest has not read
)

// A tape has what a guest has asked and heard, so that a fixture can be made of it. A node
// tapes each call, and keeps the tapes of those that fail. To keep that cheap, a tape only
// copies bytes, and leaves all else to [tape.fixture].
type tape struct {
	call   Case // the first one, without a result
	began  time.Time
	timed  bool // the call under way may wait for changes, so the pauses of answers matter
	drains bool // bodies are read to their end, for a mended guest that reads more
	room   int
	err    error // why the tape has stopped

	tracks  []*track
	queries []Query
	values  map[string]*string // the kept values that the guest has read; nil: it has set or missed the key first
	open    map[any]*track     // by *exchange or descriptor
}

// A track is an HTTP exchange or a socket.
type track struct {
	request *http.Request // nil: it is a socket
	body    []byte        // of the request
	shared  []byte        // as in exchange
	socket  string
	outcome string // as the key `error` has it
	status  int
	after   time.Duration     // as the key `after` has it
	headers map[string]string // of the answer, as far as the guest has read them
	steps   []Step
	last    time.Time // of the last step
	timed   bool
	end     error // of the stream; nil: it has not ended
}

var errReused = errors.New("the call used a connection of an earlier call, whose beginning is not kept; `plugin record --lookup` makes a fixture with a new one")

func newTape(room int) *tape {
	return &tape{room: room, open: map[any]*track{}, values: map[string]*string{}}
}

// begin starts to tape a call. The pages of a list are on one tape.
func (i *instance) begin(c *call) {
	if i.out.tape != nil {
		i.tape = i.out.tape
	} else if i.tape == nil || c.polls {
		i.tape = newTape(mostTaped)
	}
	if i.tape.began.IsZero() {
		i.tape.began, i.tape.call = time.Now(), c.asCase()
	}
	i.tape.timed, i.answers = c.polls, answers{}
}

// fits takes room for so many bytes. If there is none, the tape stops.
func (t *tape) fits(n int) bool {
	if t.room -= n; t.room < 0 && t.err == nil {
		t.stop(fmt.Errorf("the call had more than %d bytes of requests and answers; `plugin record` has no such limit", mostTaped))
	}
	return t.err == nil
}

func (t *tape) stop(why error) { *t = tape{began: t.began, err: why} }

// outcomeOf returns the key `error` for the error of a request.
func outcomeOf(err error) string {
	switch e, ok := errors.AsType[*httpError](err); {
	case err == nil:
		return ""
	case ok && e.code == guest.CodeDenied:
		return "denied"
	case ok && e.code == guest.CodeTimeout:
		return "timeout"
	}
	return "unavailable"
}

func (t *tape) begun(key any, k *track, err error) {
	k.outcome, k.last, k.timed = outcomeOf(err), time.Now(), t.timed
	if err == nil {
		t.open[key] = k
	}
}

// asked tapes a request, and returns its track or nil. r is nil if the host has refused it with err.
func (t *tape) asked(head string, body []byte, r *http.Request, err error) *track {
	if r == nil && outcomeOf(err) == "denied" { // a fixture would allow it
		r, _ = parseHead(head, nil)
	}
	if r == nil || !t.fits(4*entrySize+len(head)+len(body)) {
		return nil
	}
	k := &track{request: r, body: body, headers: map[string]string{}}
	t.tracks = append(t.tracks, k)
	return k
}

// answered tapes how the request of a track has ended.
func (t *tape) answered(k *track, e *exchange, err error) {
	if k == nil || t.err != nil {
		return
	}
	if e != nil {
		k.status, k.shared = e.answer.StatusCode, e.shared
	}
	t.begun(e, k, err)
}

// delay tapes how long an answer has taken, so that it loses the same races when it is played.
func (k *track) delay(took time.Duration, aborted bool) {
	if k.after = took.Truncate(time.Millisecond) + time.Millisecond; aborted {
		k.after += time.Second
	}
}

func (t *tape) header(e *exchange, name, value string) {
	if k := t.open[e]; k != nil && t.fits(len(name)+len(value)) {
		k.headers[http.CanonicalHeaderKey(name)] = value
	}
}

func (t *tape) opened(url string, d *descriptor.Descriptor, err error) {
	if t.fits(entrySize + len(url)) {
		k := &track{socket: url}
		t.tracks = append(t.tracks, k)
		t.begun(d, k, err)
	}
}

// passed tapes bytes that the guest has written or is about to read, and the end of a stream.
func (t *tape) passed(key any, wrote bool, b []byte, end error) {
	k := t.open[key]
	if k == nil && t.err == nil {
		t.stop(errReused)
	}
	if !t.fits(len(b)) || k.end != nil {
		return
	}
	now := time.Now()
	pause := now.Sub(k.last).Truncate(time.Millisecond)
	if n := len(k.steps); n == 0 || (wrote || k.timed && pause > 0) && len(k.steps[n-1].answer) > 0 {
		if k.steps = append(k.steps, Step{}); !t.fits(entrySize) {
			return
		}
	}
	s := &k.steps[len(k.steps)-1]
	if k.last, k.end = now, end; wrote {
		s.request = append(s.request, b...)
		return
	}
	if k.shared != nil { // each lookup reads the same list, so copies would be most of the node's garbage
		s.answer = slices.Clip(k.shared[:len(s.answer)+len(b)])
		return
	}
	if s.answer = append(s.answer, b...); k.timed {
		s.After += pause
	}
}

func (t *tape) queried(question, records string, notFound bool, err error) {
	if t.fits(entrySize + len(question) + len(records)) {
		lines := strings.FieldsFunc(records, func(r rune) bool { return r == '\n' })
		t.queries = append(t.queries, Query{Query: question, Records: lines, NotFound: notFound, Error: outcomeOf(err)})
	}
}

// tapeValue tapes the first use of a key in a call. value is nil unless the guest has read one.
func (i *instance) tapeValue(key string, value []byte) {
	t := i.tape
	if i.call == nil {
		return
	}
	if _, used := t.values[key]; !used && t.fits(entrySize+len(key)+len(value)) {
		if t.values[key] = nil; value != nil {
			t.values[key] = new(string(value))
		}
	}
}

// tap implements the field Tap of [descriptor.Table].
func (i *instance) tap(d *descriptor.Descriptor, wrote bool, b []byte, end error) {
	if i.call == nil {
		return
	}
	if body, ok := d.Stream().(body); ok {
		if !wrote {
			i.tape.passed(body.exchange, false, b, end)
		}
		return
	}
	if i.tape.passed(d, wrote, b, end); end != nil {
		i.Program.Tell(endOf(nameOf(d), i.call.name, end))
	}
}

// receive reads a part of a body that has no descriptor.
func (i *instance) receive(e *exchange, b []byte) (int, error) {
	n, err := e.receive(b)
	if end := err; n > 0 || len(b) > 0 {
		if n == 0 && err == nil {
			end = io.EOF
		}
		i.tape.passed(e, false, b[:n], end)
	}
	return n, err
}

// drain tapes the rest of a body, if that comes at once. That of an error has its reason.
func (i *instance) drain(e *exchange) {
	t := i.tape
	k := t.open[e]
	wanted := t.drains || isFailure(e.answer.StatusCode)
	if !wanted || k == nil || k.end != nil || e.fd != 0 && i.Descriptors.Get(e.fd) == nil || i.out.clock != nil {
		return
	}
	defer time.AfterFunc(drainTime, e.cancel).Stop()
	b, d := make([]byte, 32<<10), i.Descriptors.Get(e.fd)
	if d != nil { // the guest has not heard this
		defer func(use descriptor.Use, heard time.Time) { i.Descriptors.Use, i.Descriptors.Heard = use, heard }(i.Descriptors.Use, i.Descriptors.Heard)
	}
	for k.end == nil && t.err == nil {
		if d == nil {
			_, _ = i.receive(e, b) // the tape has the error
		} else if i.Descriptors.Wait(i.call.ctx, math.MaxInt64, d.Ready) == nil {
			_, _ = d.Read(b)
		} else {
			break
		}
	}
}
