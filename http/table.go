package http

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/internal/problem"
)

// A table finds the route for a path. It never changes.
type table struct{ rows []row }

// A row is a route with its pattern divided at the parameters: literals[0],
// params[0], literals[1] and so on. If the pattern ends with a parameter, the
// last literal is empty.
type row struct {
	*route
	literals []string
	params   []string
	raw      bool // the last parameter is {rest}, which stays percent-encoded
}

func newTable(routes []route) *table {
	t := &table{}
	for i := range routes {
		r := row{route: &routes[i]}
		rest := routes[i].pattern
		for {
			literal, after, found := strings.Cut(rest, "{")
			r.literals = append(r.literals, literal)
			if !found {
				break
			}
			name, after, _ := strings.Cut(after, "}")
			r.params = append(r.params, name)
			rest = after
		}
		r.raw = strings.HasSuffix(routes[i].pattern, "{rest}")
		t.rows = append(t.rows, r)
	}
	return t
}

// find returns the route for a path and the call's method. It also sets the
// path parameters of the call.
func (t *table) find(c *call, path []byte) (*route, error) {
	method := c.ctx.Method()
	if string(method) == "HEAD" {
		method = asBytes("GET")
	}
	var allow []string
	for i := range t.rows {
		r := &t.rows[i]
		registry, last, ok := r.match(path)
		if !ok {
			continue
		}
		if r.method == "" && allow != nil {
			break // the path exists, and has other methods
		}
		if r.method != "" && r.method != string(method) {
			allow = append(allow, r.method)
			continue
		}
		if r.raw {
			c.scratch, c.name = c.scratch[:0], asString(last)
			return r.route, nil
		}
		return r.route, c.setPath(registry, last)
	}
	if allow == nil {
		return nil, problem.NoSuchRoute.Because("%v", face.ErrNoRoute)
	}
	if slices.Contains(allow, "GET") {
		allow = append(allow, "HEAD")
	}
	methods := strings.Join(slices.Compact(slices.Sorted(slices.Values(allow))), ", ")
	return nil, problem.MethodNotAllowed.Because("%s is not served here", method).Allowing(methods)
}

// match returns the value of {registry}, and that of the other parameter, if
// the path fits the row.
func (r *row) match(path []byte) (registry, last []byte, ok bool) {
	for i, literal := range r.literals {
		if !bytes.HasPrefix(path, asBytes(literal)) {
			return nil, nil, false
		}
		path = path[len(literal):]
		if i == len(r.params) {
			break
		}
		value := path
		if i+1 < len(r.params) || r.literals[i+1] != "" {
			end := bytes.IndexByte(path, '/')
			if end < 0 {
				return nil, nil, false
			}
			value = path[:end]
		}
		path = path[len(value):]
		if r.params[i] == "registry" {
			registry = value
		} else {
			last = value
		}
	}
	return registry, last, len(path) == 0
}

// setPath decodes the path parameters.
func (c *call) setPath(registry, last []byte) error {
	c.scratch = c.scratch[:0]
	var err error
	if c.registry, err = c.decode(registry, false); err != nil {
		return problem.BadRequest("registry", "path: %v", err)
	}
	if c.name, err = c.decode(last, false); err != nil {
		return problem.BadRequest("name", "path: %v", err)
	}
	return nil
}

// decode decodes percent-encoded text. It copies the text only if necessary. In
// any case, the string is valid only until the call ends. If query is set, +
// means a space. Package url would allocate for each escape, also in a hit.
func (c *call) decode(raw []byte, query bool) (string, error) {
	if bytes.IndexByte(raw, '%') < 0 && (!query || bytes.IndexByte(raw, '+') < 0) {
		return asString(raw), nil
	}
	if cap(c.scratch)-len(c.scratch) < len(raw) {
		// Strings that were made before still refer to the old buffer.
		c.scratch = make([]byte, 0, max(4<<10, len(raw)))
	}
	out := c.scratch[len(c.scratch):]
	for i := 0; i < len(raw); i++ {
		switch b := raw[i]; {
		case b == '%':
			var err error
			if out, err = hex.AppendDecode(out, raw[i+1:min(i+3, len(raw))]); err != nil || i+1 == len(raw) {
				return "", fmt.Errorf("%q at byte %d: two hexadecimal digits expected after %%", raw[i:min(i+3, len(raw))], i)
			}
			i += 2
		case b == '+' && query:
			out = append(out, ' ')
		default:
			out = append(out, b)
		}
	}
	c.scratch = c.scratch[:len(c.scratch)+len(out)]
	return asString(out), nil
}
