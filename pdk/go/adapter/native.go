//go:build !wasip1

package edgecache

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"
)

// An Exchange is a request that a test expects, with the registry's answer.
type Exchange struct {
	Request string            // "GET http://registry.test/web"
	Headers map[string]string // headers that the request must have; their case and other headers do not matter
	Body    string            // the body that the request must have; "": any

	Status        int // 0: 200
	AnswerHeaders map[string]string
	Answer        string
	Broken        Code // the error with which reading the body ends; 0: there is none
	Error         Code // returned instead of an answer: ErrUnavailable, ErrTimeout or ErrDenied
}

// A Result is the result of a look-up in a test. Code is set if the look-up
// failed.
type Result struct {
	Record, Version       string
	NotModified, NotFound bool
	ExpiresIn             time.Duration // 0: the value does not end
	RetryAfter            time.Duration
	Code                  Code
	Error                 string
}

// An Emit is a change that a poll reported in a test. Op is upsert, delete,
// invalidate or again.
type Emit struct{ Op, Name, Record string }

// A Followed is the result of a poll in a test. Code is set if the poll failed.
type Followed struct {
	Emits  []Emit
	Cursor string
	Wait   time.Duration
	Code   Code
	Error  string

	ExpiresIn map[string]time.Duration // by name, of the upserts whose values end
}

var native struct {
	mu sync.Mutex // protects what an adapter's goroutines share: log, used, requested, open and handles

	config any
	log    []string

	exchanges []Exchange
	used      map[string]int // how many exchanges of a request line were used
	requested []string
	live      func(head string, body []byte, timeout time.Duration) (*answer, Code)

	open    map[int64]*answer
	handles int64
	kept    map[string]kept
	secrets map[string]string
	zone    []string

	call
}

// A call has the inputs and outputs of the call that runs.
type call struct {
	said     string
	inputs   map[int32]string
	outputs  map[int32]string
	emits    []Emit
	expiries map[string]time.Duration
	watching *Watching // nil: the call is no watch
}

const alone = false // other goroutines may use the package's variables at the same time

type kept struct {
	value   string
	expires time.Time // zero: never
}

// Start runs the adapter's start with a configuration, which is given as JSON.
// It forgets the exchanges, the stored values and the log of the test before.
// It does not touch the adapter's own variables. Tests that use it must not run
// at the same time.
func Start(config string) error {
	native.config, native.said, native.log = nil, "", nil
	native.exchanges, native.used, native.requested, native.live = nil, nil, nil, nil
	native.kept, native.open = map[string]kept{}, map[int64]*answer{}
	if config != "" {
		if err := json.Unmarshal([]byte(config), &native.config); err != nil {
			return err
		}
	}
	if doStart() != 0 {
		return errors.New(native.said)
	}
	return nil
}

// Exchanges sets what the registry answers from now on. Exchanges with the same
// request line are used in order, and the last one again and again.
func Exchanges(list ...Exchange) {
	native.exchanges, native.used, native.live = list, map[string]int{}, nil
}

// Lookup asks the adapter to look up a name.
func Lookup(name, held string) (r Result) {
	begin(map[int32]string{inputName: name, inputVersion: held})
	code := doLookup()
	end()
	r.ExpiresIn = takeExpiry()
	switch code {
	case 0:
		r.Record, r.Version = native.outputs[outputRecord], native.outputs[outputVersion]
		if !json.Valid([]byte(r.Record)) {
			return Result{Code: ErrInvalid, Error: "the record is no JSON: " + r.Record}
		}
	case 1:
		r.NotModified = true
	case int32(errNotFound):
		r.NotFound = true
	default:
		r.Code, r.Error = Code(code), native.said
		r.RetryAfter, _ = time.ParseDuration(native.outputs[outputRetryAfter] + "ms") // 0 if it is not set
	}
	return r
}

// List asks the adapter for all names.
func List() (names []string, err error) {
	for cursor := ""; ; {
		begin(map[int32]string{inputCursor: cursor})
		code := doList()
		end()
		if code != 0 {
			return nil, Failed(Code(code), "%s", native.said)
		}
		lines := native.outputs[outputNames]
		names = append(names, strings.FieldsFunc(lines, func(c rune) bool { return c == '\n' })...)
		if cursor = native.outputs[outputCursor]; cursor == "" {
			return names, nil
		}
	}
}

// Follow polls the adapter once. The first poll of a watch has the cursor "".
func Follow(cursor string) (f Followed) {
	begin(map[int32]string{inputCursor: cursor})
	wait := doPoll()
	end()
	if wait < 0 {
		return Followed{Code: Code(wait), Error: native.said}
	}
	return Followed{Emits: native.emits, Cursor: native.outputs[outputCursor], Wait: time.Duration(wait) * time.Millisecond,
		ExpiresIn: native.expiries}
}

// Logged returns what the adapter wrote to the log since Start.
func Logged() []string {
	native.mu.Lock()
	defer native.mu.Unlock()
	return native.log
}

// Requested returns the first lines of all requests since Start.
func Requested() []string {
	native.mu.Lock()
	defer native.mu.Unlock()
	return native.requested
}

// Secrets sets what [Secret] returns from now on, by name. Start does not forget them.
func Secrets(secrets map[string]string) { native.secrets = secrets }

// Zone sets the records that [LookupDNS] finds from now on, such as
// "a.example.com. 30 A 10.0.0.1". Start does not forget them.
func Zone(records ...string) { native.zone = records }

func begin(inputs map[int32]string) {
	native.call = call{inputs: inputs, outputs: map[int32]string{}}
}

// takeExpiry returns what ExpiresIn has said last, as the host reads it, or 0.
func takeExpiry() time.Duration {
	d, err := time.ParseDuration(native.outputs[outputExpiry] + "ms")
	if err != nil {
		return 0
	}
	delete(native.outputs, outputExpiry)
	return max(d, time.Millisecond)
}

// end closes the answers that the call has left open.
func end() {
	for _, handle := range openHandles() {
		hostClose(handle)
	}
}

// copied copies a value into a buffer, as the host does.
func copied(value string, ok bool, buffer []byte) int {
	if !ok {
		return -1
	}
	if len(value) <= len(buffer) {
		copy(buffer, value)
	}
	return len(value)
}

func hostLog(_ Level, line string) {
	native.mu.Lock()
	defer native.mu.Unlock()
	native.log = append(native.log, line)
}

func hostSecret(name string, buffer []byte) int {
	value, ok := native.secrets[name]
	return copied(value, ok, buffer)
}

func hostError(text string) { native.said = text }

func hostConfig(pointer string, buffer []byte) int {
	value, ok := find(native.config, pointer)
	return copied(value, ok, buffer)
}

func hostInput(slot int32, buffer []byte) int {
	value := native.inputs[slot]
	return copied(value, value != "", buffer)
}

func hostOutput(kind int32, value []byte) int32 {
	if kind == outputNames {
		native.outputs[kind] += string(value)
	} else {
		native.outputs[kind] = string(value)
	}
	return 0
}

func hostEmit(op int32, name string, record []byte) int32 {
	if op == 0 && !json.Valid(record) && !strings.HasPrefix(string(record), "!") {
		return int32(ErrInvalid)
	}
	if op == 0 && native.outputs[outputExpiry] != "" {
		if native.expiries == nil {
			native.expiries = map[string]time.Duration{}
		}
		native.expiries[name] = takeExpiry()
	}
	names := [...]string{"upsert", "delete", "invalidate", "again"}
	native.emits = append(native.emits, Emit{names[op], name, string(record)})
	return 0
}

func hostKVGet(key string, buffer []byte) int {
	k, ok := native.kept[key]
	return copied(k.value, ok && (k.expires.IsZero() || time.Now().Before(k.expires)), buffer)
}

func hostKVSet(key string, value []byte, ttl int32) int32 {
	if len(key) > 256 || len(value) > 64<<10 {
		return int32(ErrTooLarge)
	}
	k := kept{value: string(value)}
	if ttl > 0 {
		k.expires = time.Now().Add(time.Duration(ttl) * time.Millisecond)
	}
	native.kept[key] = k
	return 0
}

func hostKVDel(key string) { delete(native.kept, key) }

func hostNow() int64 { return time.Now().UnixMilli() }

// hostDeadline always returns the time that a call has when it begins.
func hostDeadline() int32 { return int32(callDeadline.Milliseconds()) }

// takes reports whether an exchange matches a request.
func (x *Exchange) takes(line string, headers map[string]string, body []byte) bool {
	for name, value := range x.Headers {
		if headers[strings.ToLower(name)] != value {
			return false
		}
	}
	return x.Request == line && (x.Body == "" || x.Body == string(body))
}

// scripted returns the exchange that answers a request. ok is false if no
// exchange matches, and then the test fails.
func scripted(line string, headers map[string]string, body []byte) (*Exchange, bool) {
	var fit []*Exchange
	for i := range native.exchanges {
		if x := &native.exchanges[i]; x.takes(line, headers, body) {
			fit = append(fit, x)
		}
	}
	if len(fit) == 0 {
		return nil, false
	}
	native.mu.Lock()
	defer native.mu.Unlock()
	n := native.used[line]
	native.used[line] = n + 1
	return fit[min(n, len(fit)-1)], true
}

// hosts reports whether only the host may set a header.
func hosts(name string) bool {
	return strings.HasPrefix(name, "proxy-") || slices.Contains([]string{"host", "connection", "content-length", "transfer-encoding",
		"upgrade", "te", "trailer", "keep-alive", "expect", "accept-encoding"}, name)
}
