//go:build !wasip1

package edgecache

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	openAnswers  = 4
	callDeadline = 10 * time.Second
)

// An answer is the answer to a request, as long as it is open.
type answer struct {
	status  int
	headers map[string]string // by their names in lower case
	body    io.Reader
	broken  Code
	close   func()
	watch   *Watching // that has sent the request; nil: another call has
}

// Live makes the adapter's requests go to real registries from now on. client
// sends them.
func Live(client *http.Client) {
	here := *client
	here.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	native.live = func(head string, body []byte, timeout time.Duration) (*answer, Code) {
		switch {
		case timeout == 0 && native.watching != nil:
			timeout = math.MaxInt64
		case timeout == 0:
			timeout = callDeadline
		}
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		line, headers, _ := split(head)
		method, url, _ := strings.Cut(line, " ")
		request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
		if err != nil {
			cancel()
			return nil, ErrInvalid
		}
		for name, value := range headers {
			request.Header.Set(name, value)
		}
		response, err := here.Do(request)
		switch {
		case err != nil && ctx.Err() != nil:
			cancel()
			return nil, ErrTimeout
		case err != nil:
			cancel()
			return nil, ErrUnavailable
		}
		a := &answer{status: response.StatusCode, headers: map[string]string{}, body: response.Body}
		for name, values := range response.Header {
			a.headers[strings.ToLower(name)] = strings.Join(values, "\n")
		}
		a.close = func() { response.Body.Close(); cancel() }
		return a, 0
	}
}

// split reads the head of a request. ok is false if it sets a header that only
// the host may set.
func split(head string) (line string, headers map[string]string, ok bool) {
	line, rest, _ := strings.Cut(head, "\n")
	headers = map[string]string{}
	for field := range strings.Lines(rest) {
		name, value, _ := strings.Cut(strings.TrimSuffix(field, "\n"), ":")
		name = strings.ToLower(name)
		if hosts(name) {
			return line, nil, false
		}
		headers[name] = strings.TrimSpace(value)
	}
	return line, headers, true
}

func hostSend(head string, body []byte, timeout int32) int64 {
	line, headers, ok := split(head)
	native.mu.Lock()
	native.requested = append(native.requested, line)
	native.mu.Unlock()
	switch {
	case !ok:
		return int64(ErrInvalid)
	case len(openHandles()) >= openAnswers:
		return int64(ErrTooLarge)
	}
	a, code := &answer{}, Code(0)
	if native.live != nil {
		a, code = native.live(head, body, time.Duration(timeout)*time.Millisecond)
	} else {
		x, there := scripted(line, headers, body)
		if !there {
			panic(fmt.Sprintf("edgecache: the test has no exchange for %q with the headers %v and the body %q", line, headers, body))
		}
		code = x.Error
		a = x.answer()
	}
	if code != 0 {
		return int64(code)
	}
	native.mu.Lock()
	defer native.mu.Unlock()
	native.handles++
	native.open[native.handles], a.watch = a, native.watching
	return native.handles
}

// openHandles returns those of the call that runs.
func openHandles() (handles []int64) {
	native.mu.Lock()
	defer native.mu.Unlock()
	for handle, a := range native.open {
		if a.watch == native.watching {
			handles = append(handles, handle)
		}
	}
	return handles
}

func opened(handle int64) *answer {
	native.mu.Lock()
	defer native.mu.Unlock()
	return native.open[handle]
}

func (x *Exchange) answer() *answer {
	a := &answer{status: max(x.Status, 0), headers: map[string]string{}, body: strings.NewReader(x.Answer), broken: x.Broken, close: func() {}}
	if a.status == 0 {
		a.status = 200
	}
	for name, value := range x.AnswerHeaders {
		a.headers[strings.ToLower(name)] = value
	}
	return a
}

func hostStatus(handle int64) int32 {
	if a := opened(handle); a != nil {
		return int32(a.status)
	}
	return int32(ErrClosed)
}

func hostHeader(handle int64, name string, buffer []byte) int {
	a := opened(handle)
	if a == nil {
		return int(ErrClosed)
	}
	value, ok := a.headers[strings.ToLower(name)]
	if name == "" {
		ok = true
		for _, name := range slices.Sorted(maps.Keys(a.headers)) {
			value += name + ": " + strings.ReplaceAll(a.headers[name], "\n", "\n"+name+": ") + "\n"
		}
	}
	return copied(value, ok, buffer)
}

func hostRead(handle int64, buffer []byte) int32 {
	a := opened(handle)
	if a == nil {
		return int32(ErrClosed)
	}
	n, err := io.ReadAtLeast(a.body, buffer, 1)
	if n > 0 {
		return int32(n)
	}
	if errors.Is(err, io.EOF) {
		return int32(a.broken)
	}
	return int32(ErrUnavailable)
}

func hostClose(handle int64) {
	if a := opened(handle); a != nil {
		a.close()
		native.mu.Lock()
		defer native.mu.Unlock()
		delete(native.open, handle)
	}
}

// A descriptor stands for what http_fd returns.
type descriptor int64

func hostBody(handle int64) (io.ReadCloser, Code) {
	if opened(handle) == nil {
		return nil, ErrClosed
	}
	return descriptor(handle), 0
}

func (d descriptor) Read(buffer []byte) (int, error) {
	return (&Response{handle: int64(d), line: "read"}).Read(buffer)
}

func (d descriptor) Close() error {
	hostClose(int64(d))
	return nil
}

// find does the same as the host's config_get. It returns the value at a JSON
// pointer.
func find(value any, pointer string) (string, bool) {
	if pointer != "" && pointer[0] != '/' {
		return "", false
	}
	for more := pointer != ""; more; {
		var key string
		pointer = pointer[1:]
		key, _, more = strings.Cut(pointer, "/")
		pointer = pointer[len(key):]
		key = strings.NewReplacer("~1", "/", "~0", "~").Replace(key)
		switch v := value.(type) {
		case map[string]any:
			member, ok := v[key]
			if !ok {
				return "", false
			}
			value = member
		case []any:
			i, err := strconv.Atoi(key)
			if err != nil || i < 0 || i >= len(v) {
				return "", false
			}
			value = v[i]
		default:
			return "", false
		}
	}
	if text, ok := value.(string); ok {
		return text, true
	}
	text, err := json.Marshal(value)
	return string(text), err == nil
}
