package load

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// An entry is what a line of a file says.
type entry struct {
	request
	continues bool // headers and a body may follow
	noQuery   bool // the request had a query, which the log does not have
	mirror    string
	time      time.Time
}

// No reason quotes the line, because a secret may stand anywhere in it.
var (
	errLine     = errors.New("a URL, a path that begins with /, a target like GET URL, or a line of an access log expected")
	errURL      = errors.New("a URL with http:// or https://, or a path that begins with / expected")
	errSpace    = errors.New("a space or a control character in a URL; one URL a line expected, with %20 for a space")
	errLogin    = errors.New("a login in a URL; --user takes it")
	errMethod   = errors.New("a method like GET expected")
	errJSON     = errors.New("JSON of a target of vegeta, or of an access log expected")
	errRequest  = errors.New(`a request like "GET /path HTTP/1.1" expected`)
	errCut      = errors.New("the line is cut short")
	errBodyFile = errors.New("the file with the body cannot be read")
)

// parseLine reads a line that is not blank. In a log, an entry without a method
// is another message.
func (c *logClock) parseLine(text string) (e entry, err error) {
	if text[0] == '{' {
		return c.parseJSON(text)
	}
	nginx, own := strings.Index(text, `] "`), strings.Index(text, " msg=")
	switch {
	case own >= 0 && (nginx < 0 || own < nginx):
		return c.parseOwn(text)
	case nginx >= 0:
		return c.parseNginx(text[:nginx], text[nginx+len(`] "`):])
	}
	if len(text) > 2 && text[0] == '"' && text[len(text)-1] == '"' { // as spreadsheets save it
		text = text[1 : len(text)-1]
	}
	if text[0] == '/' || isURL(text) {
		err = e.setURL(text)
		return e, err
	}
	words := strings.Fields(text)
	if len(words) == 3 && strings.HasPrefix(words[2], "HTTP/") { // nginx's $request
		err = e.setLogged(words[0], words[1], "")
		return e, err
	}
	if len(words) != 2 || !isMethod(words[0]) {
		return e, errLine
	}
	e.method, e.continues = words[0], true
	err = e.setURL(words[1])
	return e, err
}

func isURL(text string) bool {
	scheme, _, found := strings.Cut(text, "://")
	return found && (strings.EqualFold(scheme, "http") || strings.EqualFold(scheme, "https"))
}

// isMethod refuses CONNECT, whose answer has no end.
func isMethod(text string) bool {
	return text != "" && text != "CONNECT" && strings.Trim(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ-") == ""
}

// setURL sets the target, and the server if the text has one.
func (e *entry) setURL(text string) error {
	if strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' }) {
		return errSpace
	}
	text, _, _ = strings.Cut(text, "#")
	if isURL(text) {
		host := strings.Index(text, "://") + len("://")
		end := host + strings.IndexAny(text[host:]+"/", "/?")
		u, err := url.Parse(text[:end])
		switch {
		case strings.Contains(text[:end], "@"):
			return errLogin
		case err != nil || u.Hostname() == "":
			return errURL
		}
		e.server, text = strings.ToLower(text[:end]), "/"+strings.TrimPrefix(text[end:], "/")
	}
	if !strings.HasPrefix(text, "/") {
		return errURL
	}
	e.target = escapeRest(text)
	return nil
}

// setLogged sets the request of a line of a log. Any client may have written a
// server there, so that is dropped.
func (e *entry) setLogged(method, target, status string) error {
	if !isMethod(method) {
		return errMethod
	}
	err := e.setURL(target)
	e.logged, e.method, e.server = true, strings.Clone(method), ""
	e.status, _ = strconv.Atoi(status) // without one, only 2xx is expected
	return err
}

func (e *entry) setRequestLine(line, status string) error {
	method, rest, _ := strings.Cut(line, " ")
	target, version, _ := strings.Cut(rest, " ")
	if !strings.HasPrefix(version, "HTTP/") {
		return errRequest
	}
	return e.setLogged(method, target, status)
}

// parseNginx reads the formats common and combined, which are cut at the end of
// the time.
func (c *logClock) parseNginx(before, after string) (e entry, err error) {
	line, rest, whole := strings.Cut(after, `" `)
	if !whole {
		return e, errCut
	}
	status, _, _ := strings.Cut(rest, " ")
	e.time = c.parse(before[strings.LastIndexByte(before, '[')+1:])
	err = e.setRequestLine(unescapeNginx(line), status)
	return e, err
}

// unescapeNginx turns \x22 into the byte that the client sent.
func unescapeNginx(text string) string {
	if !strings.Contains(text, `\x`) {
		return text
	}
	var b strings.Builder
	for i := 0; i < len(text); i++ {
		if strings.HasPrefix(text[i:], `\x`) && i+4 <= len(text) {
			if n, err := strconv.ParseUint(text[i+2:i+4], 16, 8); err == nil {
				b.WriteByte(byte(n))
				i += 3
				continue
			}
		}
		b.WriteByte(text[i])
	}
	return b.String()
}

// ownLine has the fields of edgecache's log, in either of its formats.
type ownLine struct{ Time, Msg, Mirror, Method, Path, Outcome, status string }

func (c *logClock) own(l *ownLine) (e entry, err error) {
	if l.Msg != "request" {
		e.logged = true
		return e, nil
	}
	if l.status == "" {
		return e, errCut
	}
	var path string
	path, e.noQuery = strings.CutSuffix(l.Path, "?…")
	e.mirror, e.time, e.passed = l.Mirror, c.parse(l.Time), l.Outcome == "pass"
	err = e.setLogged(l.Method, path, l.status)
	return e, err
}

// parseOwn reads pairs like path=/a and path="/a=b". Words before them, such as
// those of the journal, are ignored.
func (c *logClock) parseOwn(text string) (entry, error) {
	var l ownLine
	for l.Outcome == "" {
		key, rest, found := strings.Cut(text, "=")
		if !found {
			break
		}
		var value string
		if quoted, err := strconv.QuotedPrefix(rest); err == nil && rest[0] == '"' {
			value, _ = strconv.Unquote(quoted) // QuotedPrefix has checked it
			text = rest[len(quoted):]
		} else {
			value, text, _ = strings.Cut(rest, " ")
		}
		switch key[strings.LastIndexByte(key, ' ')+1:] {
		case "time":
			l.Time = value
		case "msg":
			l.Msg = value
		case "mirror":
			l.Mirror = value
		case "method":
			l.Method = value
		case "path":
			l.Path = value
		case "outcome":
			l.Outcome = value
		case "status":
			l.status = value
		}
	}
	return c.own(&l)
}

// parseJSON reads a line of edgecache's log, of a log of nginx whose keys are the
// names of its variables, or of vegeta's targets.
func (c *logClock) parseJSON(text string) (e entry, err error) {
	var l struct {
		ownLine
		Status json.RawMessage // nginx may quote it

		Request       string
		RequestMethod string `json:"request_method"`
		RequestURI    string `json:"request_uri"`
		TimeISO       string `json:"time_iso8601"`
		TimeLocal     string `json:"time_local"`

		URL    string
		Header http.Header
		Body   []byte
	}
	err = json.Unmarshal([]byte(text), &l)
	l.status = strings.Trim(string(l.Status), `"`)
	e.time = c.parse(cmp.Or(l.TimeISO, l.TimeLocal, l.Time))
	switch {
	case l.Msg != "": // other messages may use a key for another type
		return c.own(&l.ownLine)
	case err != nil:
		return e, errJSON
	case l.Request != "":
		err = e.setRequestLine(l.Request, l.status)
		return e, err
	case l.RequestURI != "":
		err = e.setLogged(cmp.Or(l.RequestMethod, l.Method), l.RequestURI, l.status)
		return e, err
	case l.URL == "":
		return e, errJSON
	case !isTarget(text):
		err = e.setLogged(cmp.Or(l.RequestMethod, l.Method), l.URL, l.status)
		return e, err
	case !isMethod(l.Method):
		return e, errMethod
	}
	e.method, e.body = l.Method, l.Body
	for name, values := range l.Header {
		for _, value := range values {
			if e.header, err = addHeader(e.header, name, value); err != nil {
				return e, err
			}
		}
	}
	err = e.setURL(l.URL)
	return e, err
}

// isTarget reports whether JSON has only the keys of vegeta. Any other key tells of a log.
func isTarget(text string) bool {
	var keys struct{ Method, URL, Header, Body json.RawMessage }
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	return d.Decode(&keys) == nil
}
