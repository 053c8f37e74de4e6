package edgecache

import (
	"errors"
	"math"
	"strings"
	"time"

	"github.com/edgecache/edgecache/pdk/go/adapter/internal/outage"
)

// What the adapter has registered.
var adapter struct {
	start  func() error
	lookup func(name, held string) (Answer, error)
	list   func(cursor string) (names []string, next string, err error)
	poll   func(*Poll) (time.Duration, error)
}

// Adapter registers an adapter. It must be called in an init function.
//
// start runs once for each instance of the module, and may be nil. If it
// returns an error, that says what is wrong with the configuration.
//
// lookup looks up a name. held is the version that the host already has, or ""
// if it has none.
//
// list returns all names, or some of them with a cursor. The host then calls
// list again with that cursor. The first cursor is "". list may be nil.
//
// poll reports the changes since its last call, and returns how long the host
// may wait before the next one. poll may be nil, too.
func Adapter(start func() error, lookup func(name, held string) (Answer, error),
	list func(cursor string) (names []string, next string, err error), poll func(*Poll) (time.Duration, error)) {
	adapter.start, adapter.lookup, adapter.list, adapter.poll = start, lookup, list, poll
}

// An Answer is the result of a look-up. Found, NotModified and NotFound return
// one.
type Answer struct {
	kind    uint8
	record  []byte
	version string
}

const (
	answerFound = iota + 1
	answerNotModified
	answerNotFound
)

// Found answers a look-up with a record, as JSON, and the record's version,
// such as an ETag. If version is "", the content counts as the version.
func Found(record []byte, version string) Answer {
	return Answer{answerFound, record, version}
}

// NotModified answers a look-up: the version that the host has is still the
// present one.
func NotModified() Answer { return Answer{kind: answerNotModified} }

// NotFound answers a look-up: the registry said that it does not have the name.
func NotFound() Answer { return Answer{kind: answerNotFound} }

// A Poll is one call of an adapter's poll.
type Poll struct {
	Cursor string // what the last call gave to Next; "": this is the first call of a watch, which has to report all names

	refused error
}

// Upsert reports the present record of a name, as JSON.
func (p *Poll) Upsert(name string, record []byte) { p.emit(0, name, record) }

// Delete reports that a name is gone.
func (p *Poll) Delete(name string) { p.emit(1, name, nil) }

// Invalidate reports that a name has changed. The host will look it up.
func (p *Poll) Invalidate(name string) { p.emit(2, name, nil) }

// Again starts over: what this call reports after it is the complete state.
func (p *Poll) Again() { p.emit(3, "", nil) }

// Next sets the cursor for the next call.
func (p *Poll) Next(cursor string) {
	p.keep(hostOutput(outputCursor, []byte(cursor)), "the cursor", "")
}

// If the host refuses a change, the poll fails when it ends.
func (p *Poll) emit(op int32, name string, record []byte) {
	p.keep(hostEmit(op, name, record), "a change of ", name)
}

func (p *Poll) keep(code int32, what, name string) {
	if code != 0 && p.refused == nil {
		p.refused = Failed(Code(code), "the host refuses %s%s", what, name)
	}
}

const (
	inputName    = 0
	inputVersion = 2
	inputCursor  = 3

	outputRecord  = 0
	outputNames   = 1
	outputCursor  = 2
	outputVersion = 3
)

// doStart implements ec_init.
func doStart() int32 {
	a := &adapter
	switch {
	case a.lookup == nil:
		hostError("no adapter: edgecache.Adapter was not called in an init function, or without a lookup")
	case a.start == nil:
		return 0
	default:
		defer outage.Code.Store(0)
		err := a.start()
		if err == nil {
			return 0
		}
		text := err.Error()
		if errors.Is(err, ErrUnsupported) || Code(outage.Code.Load()) == ErrUnsupported {
			text += "; start cannot reach the registry: connect in the first lookup"
		}
		hostError(text)
	}
	return int32(ErrInvalid)
}

// doLookup implements ec_lookup.
func doLookup() int32 {
	defer endCall()
	name, _ := input(inputName)
	held, _ := input(inputVersion)
	a, err := adapter.lookup(name, held)
	switch {
	case err != nil:
		return fail(err)
	case a.kind == answerNotModified:
		return 1
	case a.kind == answerNotFound:
		return int32(errNotFound)
	case a.kind != answerFound:
		return fail(errors.New("lookup returned no answer: Found, NotModified, NotFound or an error expected"))
	}
	if code := hostOutput(outputRecord, a.record); code != 0 {
		return fail(Failed(Code(code), "the record has %d bytes", len(a.record)))
	}
	if a.version != "" {
		if code := hostOutput(outputVersion, []byte(a.version)); code != 0 {
			return fail(Failed(Code(code), "the version has %d bytes", len(a.version)))
		}
	}
	return 0
}

// doList implements ec_list.
func doList() int32 {
	if adapter.list == nil {
		return int32(ErrUnsupported)
	}
	defer endCall()
	cursor, _ := input(inputCursor)
	names, next, err := adapter.list(cursor)
	if err != nil {
		return fail(err)
	}
	const most = 64 << 10
	var lines []byte
	for i, name := range names {
		// A line feed would split the name. With another control character, the host leaves the name out.
		lines = append(append(lines, strings.ReplaceAll(name, "\n", "\x1a")...), '\n')
		if len(lines) < most && i < len(names)-1 {
			continue
		}
		if code := hostOutput(outputNames, lines); code != 0 {
			return fail(Failed(Code(code), "the host refuses %d names", len(names)))
		}
		lines = lines[:0]
	}
	if next != "" {
		if code := hostOutput(outputCursor, []byte(next)); code != 0 {
			return fail(Failed(Code(code), "the cursor has %d bytes", len(next)))
		}
	}
	return 0
}

// doPoll implements ec_poll.
func doPoll() int32 {
	if adapter.poll == nil {
		return int32(ErrUnsupported)
	}
	defer endCall()
	cursor, _ := input(inputCursor)
	p := Poll{Cursor: cursor}
	wait, err := adapter.poll(&p)
	if err == nil {
		err = p.refused
	}
	if err != nil {
		return fail(err)
	}
	return int32(min(max(wait.Milliseconds(), 0), math.MaxInt32))
}

// endCall ends what must not outlive a call.
func endCall() {
	outage.Code.Store(0)
	closeBodies()
}

// fail reports an error to the host, and returns the error's code.
func fail(err error) int32 {
	text := err.Error()
	var code Code
	if !errors.As(err, &code) {
		code = Code(outage.Code.Load())
	}
	// A failure of the kit's own sockets has a code. To import net for the error's type
	// would make every module larger.
	if code == 0 && (strings.Contains(text, "dial tcp") || strings.Contains(text, "dial unix")) {
		text += "; net.Dial reaches nothing in a module: socket.Dial or httpclient.New expected"
	}
	hostError(text)
	if code >= errNotFound {
		code = ErrInternal // only lookup can say that a name does not exist, by NotFound
	}
	return int32(code)
}
