package load

import (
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
	errNotLines = errors.New(`an array, or JSON over several lines; one object a line expected, as jq -c '.[]' or jq -c . writes them`)
	errTarget   = errors.New(`a target with only "method", "url", "header" like {"Name":["value"]}, and "body" in base64 expected`)
	errRequest  = errors.New(`a request like "GET /path HTTP/1.1" expected`)
	errCut      = errors.New("the line is cut short")
	errBodyFile = errors.New("the file with the body cannot be read")
)

// parseLine reads a line that is not blank. In a log, an entry without a method
// is another message.
func parseLine(text string) (e entry, err error) {
	if e, err = parseLog(text); !errors.Is(err, errLine) {
		return e, err
	}
	if len(text) > 2 && text[0] == '"' && text[len(text)-1] == '"' { // as spreadsheets save it
		text = text[1 : len(text)-1]
	}
	if text[0] == '/' || isURL(text) {
		err = e.setURL(text)
		return e, err
	}
	words := strings.Fields(text)
	if len(words) != 2 || !isMethod(words[0]) {
		return e, errLine
	}
	e.method, e.continues = words[0], true
	err = e.setURL(words[1])
	return e, err
}

// parseLog chooses the format by what comes first in a line, since a client may have written
// the rest. It returns errLine for a line that is neither JSON nor of a log.
func parseLog(text string) (entry, error) {
	switch {
	case text == "{" || text == "[" || strings.HasPrefix(text, `[{"`):
		return entry{}, errNotLines
	case text[0] == '{':
		return parseJSON("", text)
	case isLTSV(text):
		return parseFields(ltsvFields(text))
	}
	text, captures := cutCaptures(text)
	head, _, hasRequest := strings.Cut(text, " HTTP/")
	head, _, quoteAfterTime := strings.Cut(head, `] "`)
	object := strings.Index(head, `{"`)
	switch {
	case object > 0 && (head[object-1] == ' ' || head[object-1] == '\t'):
		return parseJSON(text[:object], text[object:])
	case strings.Contains(head, " msg="):
		return parseFields(logfmtFields(text))
	case hasRequest:
		return parseText(text, captures)
	case !strings.Contains(text, " "): // a URL or a path, which needs no further search
		return entry{}, errLine
	case serverMessage.MatchString(head):
		return otherMessage(), nil
	case !quoteAfterTime && haproxyTimers(wordsOf(head)) < 0:
		return entry{}, errLine
	case strings.Count(text, `"`) == 1:
		return entry{}, errCut
	}
	return entry{}, errRequest
}

func isURL(text string) bool {
	scheme, _, found := strings.Cut(text, "://")
	return found && (strings.EqualFold(scheme, "http") || strings.EqualFold(scheme, "https"))
}

const methodLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZ-"

// isMethod refuses CONNECT, whose answer has no end.
func isMethod(text string) bool {
	return text != "" && text != "CONNECT" && strings.Trim(text, methodLetters) == ""
}

// setURL sets the target, and the server and the host if the text has them.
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
		e.host = plainHost(u.Host)
		e.server, text = strings.ToLower(text[:end]), "/"+strings.TrimPrefix(text[end:], "/")
	}
	if !strings.HasPrefix(text, "/") {
		return errURL
	}
	e.target = escapeRest(text)
	return nil
}

// setLogged sets the request of a line of a log. Any client may have written a
// server there, so that is only sent as Host, and gets no connection.
func (e *entry) setLogged(method, target, status string) error {
	if !isMethod(method) {
		return errMethod
	}
	err := e.setURL(target)
	e.logged, e.method, e.server = true, strings.Clone(method), ""
	e.status, _ = strconv.Atoi(strings.TrimSuffix(status, ".0")) // without one, only 2xx is expected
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

// hasHeaderOrBody reports whether a JSON object has a part of a target that a line of a log would lose.
func hasHeaderOrBody(text string) bool {
	var t struct{ Header, Body any }
	return json.Unmarshal([]byte(text), &t) == nil && (t.Header != nil || t.Body != nil)
}

// setTarget reads a target of vegeta in JSON. It reports false if the text has a further key, which tells of a log.
func (e *entry) setTarget(text string) (isTarget bool, err error) {
	var t struct {
		Method, URL string
		Header      http.Header
		Body        []byte
	}
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	if d.Decode(&t) != nil || t.URL == "" {
		return false, nil
	}
	if !isMethod(t.Method) {
		return true, errMethod
	}
	e.method, e.body = t.Method, t.Body
	for name, values := range t.Header {
		for _, value := range values {
			if e.header, err = addHeader(e.header, name, value); err != nil {
				return true, err
			}
		}
	}
	return true, e.setURL(t.URL)
}
