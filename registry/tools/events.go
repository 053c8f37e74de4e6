package tools

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/edgecache/edgecache/registry"
)

// An allowance is how many bytes a server may still send.
type allowance struct {
	left  int64
	limit registry.Size // for the error
}

func newAllowance(limit registry.Size) *allowance {
	return &allowance{left: int64(limit), limit: limit}
}

// take uses up n bytes.
func (a *allowance) take(n int) error {
	if a.left -= int64(n); a.left < 0 {
		return fmt.Errorf("the server sends more than max_bytes, which is %s", a.limit)
	}
	return nil
}

// readAll reads a body whole.
func (a *allowance) readAll(body io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(body, a.left+1))
	return data, errors.Join(a.take(len(data)), err)
}

// An event is one event of a stream of server-sent events.
type event struct {
	kind string // "": message
	data []byte
}

var errStreamEnded = errors.New("the server ended its stream of events")

// events reads a stream of server-sent events.
type events struct {
	r *bufio.Reader
	a *allowance
}

func newEvents(body io.Reader, a *allowance) *events {
	return &events{r: bufio.NewReaderSize(body, 4<<10), a: a}
}

// next returns the next event that has data. Only the fields event and data
// matter here, and everything else is ignored, as the format demands.
func (e *events) next() (event, error) {
	var ev event
	for {
		line, err := e.line()
		if err != nil {
			return event{}, err
		}
		if len(line) == 0 {
			if !isBlank(ev.data) {
				ev.data = ev.data[:len(ev.data)-1]
				return ev, nil
			}
			ev = event{}
			continue
		}
		field, value, _ := bytes.Cut(line, []byte(":"))
		value = bytes.TrimPrefix(value, []byte(" "))
		switch string(bytes.TrimPrefix(field, []byte("\ufeff"))) { // a stream may begin with a byte order mark
		case "event":
			ev.kind = string(value)
		case "data":
			ev.data = append(append(ev.data, value...), '\n')
		}
	}
}

// line returns the next line without its end.
func (e *events) line() ([]byte, error) {
	var line []byte
	for {
		part, err := e.r.ReadSlice('\n')
		if over := e.a.take(len(part)); over != nil {
			return nil, over
		}
		line = append(line, part...)
		switch {
		case err == nil:
			return bytes.TrimRight(line, "\r\n"), nil
		case errors.Is(err, bufio.ErrBufferFull):
		case errors.Is(err, io.EOF):
			return nil, errStreamEnded
		default:
			return nil, err
		}
	}
}

// await returns the answer to the request with this id. It ignores everything
// that the server sends before it.
func (e *events) await(id string) (*message, error) {
	for {
		ev, err := e.next()
		if err != nil {
			return nil, err
		}
		if ev.kind != "" && ev.kind != "message" {
			continue
		}
		m, err := parseMessage(ev.data)
		if err != nil {
			return nil, err
		}
		if m.answers(id) {
			return m, nil
		}
	}
}
