package load

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// fields are the values of a line in JSON, logfmt or LTSV, by their keys in lower case. The keys
// of an inner object follow its own, as in request.uri.
type fields map[string]string

// These are the keys that edgecache, nginx, Caddy, Traefik, HAProxy and AWS give to the parts of a request, or that
// their operators usually do. The first that a line has counts. Traefik's keys lead, because it may
// log a client's header Uri as request_Uri.
var (
	lineKeys   = []string{"request", "req", "request_line", "http_request"}
	methodKeys = []string{"requestmethod", "request_method", "method", "request.method", "http_method", "httprequest.requestmethod"}
	targetKeys = []string{"requestpath", "request_uri", "request.uri", "httprequest.requesturl", "url"}
	queryKeys  = []string{"args", "query_string", "request_query", "query"}
	statusKeys = []string{"status", "downstreamstatus", "status_code", "elb_status_code", "response_code", "response_status", "httprequest.status"}
	timeKeys   = []string{"msec", "time_iso8601", "time_local", "time", "ts", "timestamp", "@timestamp", "startutc", "request_date"}
	// pathKeys count after targetKeys, and may have a decoded path, such as nginx's $uri.
	pathKeys = []string{"uri", "http_uri", "path", "request_path", "request"}
	// innerKeys have a whole line of another log, as Docker's log and the journal's MESSAGE do.
	innerKeys = []string{"log", "message"}
)

// first takes a dash for no value, as access logs do.
func (f fields) first(keys []string) string {
	for _, key := range keys {
		if value := f[key]; value != "" && value != "-" {
			return value
		}
	}
	return ""
}

// target returns the path with the query, which some logs keep apart.
func (f fields) target() string {
	target := cmp.Or(f.first(targetKeys), escapeDecoded(f.first(pathKeys)))
	query := strings.TrimPrefix(f.first(queryKeys), "?")
	if target != "" && query != "" && !strings.Contains(target, "?") {
		target += "?" + query
	}
	return strings.ReplaceAll(target, " ", "%20")
}

// escapeDecoded escapes what only a decoded path can have: a # and a % that begins no escape.
func escapeDecoded(target string) string {
	path, _, _ := strings.Cut(target, "?")
	if _, err := url.PathUnescape(path); err != nil {
		target = strings.ReplaceAll(path, "%", "%25") + target[len(path):]
	}
	return strings.ReplaceAll(target, "#", "%23")
}

func otherMessage() entry { return entry{request: request{logged: true}} }

// isOtherMessage reports whether a line is one of a server's own messages. Those of Caddy
// and edgecache may describe a request, which also has its line in the access log.
func (f fields) isOtherMessage() bool {
	if logger := f["logger"]; strings.HasPrefix(logger, "http.") {
		return !strings.HasPrefix(logger, "http.log.access")
	}
	return !slices.Contains([]string{"", "request", "handled request"}, f["msg"])
}

func parseFields(f fields) (e entry, err error) {
	if f.isOtherMessage() {
		return otherMessage(), nil
	}
	status, line, target := f.first(statusKeys), f.first(lineKeys), f.target()
	e.time = parseTime(strings.Trim(f.first(timeKeys), "[]"))
	e.host = plainHost(f.host())
	switch {
	case f["msg"] == "request" && status == "":
		err = errCut
	case f["msg"] == "request" && f["path"] != "": // edgecache's own
		target, e.noQuery = strings.CutSuffix(f["path"], "?…")
		e.mirror, e.passed = f["mirror"], f["outcome"] == "pass"
		err = e.setLogged(f["method"], target, status)
	case strings.Contains(line, " HTTP/"):
		err = e.setRequestLine(line, status)
	case target != "":
		err = e.setLogged(f.first(methodKeys), target, status)
	case f.first(innerKeys) != "":
		inner := parseInner(f.first(innerKeys))
		inner.time = cmp.Or(e.time, inner.time) // Docker's is more exact
		return inner, nil
	default:
		err = errJSON
	}
	return e, err
}

// parseInner reads a line that a container has printed. Whatever is no request is another
// message there, and never a target of vegeta.
func parseInner(text string) entry {
	if text = strings.TrimSpace(text); text != "" {
		if e, err := parseLog(text); err == nil && e.logged {
			return e
		}
	}
	return otherMessage()
}

// parseJSON reads a target of vegeta, or a line of a log. prefix is what stands before the
// object: the name of a container, or the time and the logger in Caddy's format console.
func parseJSON(prefix, text string) (e entry, err error) {
	f, valid := jsonFields(text)
	if !valid {
		return e, errJSON
	}
	if prefix == "" && f["url"] != "" {
		if isTarget, err := e.setTarget(text); isTarget {
			return e, err
		}
		if f.first(statusKeys) == "" && f.first(timeKeys) == "" && hasHeaderOrBody(text) {
			return e, errTarget
		}
	}
	words := wordsOf(prefix)
	if i := slices.IndexFunc(words, func(word string) bool { return strings.HasPrefix(word, "http.") }); i >= 0 {
		f["logger"] = words[i]
	}
	if e, err = parseFields(f); e.time.IsZero() {
		e.time, _ = lastTime(words)
	}
	return e, err
}

// jsonFields also takes escapes like \x22, which are no JSON. nginx writes them unless its format has escape=json.
func jsonFields(text string) (f fields, valid bool) {
	f = fields{}
	if f.addObject("", []byte(text)) {
		return f, true
	}
	valid = f.addObject("", []byte(strings.ReplaceAll(text, `\x`, `\\x`)))
	for key, value := range f {
		f[key] = unescape(value, `\x`)
	}
	return f, valid
}

// addObject adds the texts and numbers of a JSON object, and of the objects directly in it.
func (f fields) addObject(outer string, text []byte) (valid bool) {
	var object map[string]json.RawMessage
	if json.Unmarshal(text, &object) != nil {
		return false
	}
	for _, name := range slices.Sorted(maps.Keys(object)) { // so that each reading takes the same of URL and url
		key, raw := outer+strings.ToLower(name), object[name]
		switch raw[0] {
		case '"':
			f[key] = unquote(raw)
		case '{':
			if key == "request" || key == "httprequest" {
				f.addObject(key+".", raw)
			}
		case '[', 'n':
		default:
			f[key] = string(raw)
		}
	}
	return true
}

// unquote reads a string of valid JSON. Most have no escape, and need no second pass of the decoder.
func unquote(raw []byte) string {
	if !slices.Contains(raw, '\\') {
		return string(raw[1 : len(raw)-1])
	}
	var text string
	_ = json.Unmarshal(raw, &text) // it is valid
	return text
}

// logfmtFields reads pairs like path=/a and path="/a=b". Words before them, such as
// those of the journal, are ignored.
func logfmtFields(text string) fields {
	f := fields{}
	for {
		key, rest, found := strings.Cut(text, "=")
		if !found {
			return f
		}
		var value string
		if quoted, err := strconv.QuotedPrefix(rest); err == nil && rest[0] == '"' {
			value, _ = strconv.Unquote(quoted) // QuotedPrefix has checked it
			text = rest[len(quoted):]
		} else {
			value, text, _ = strings.Cut(rest, " ")
		}
		f[key[strings.LastIndexByte(key, ' ')+1:]] = value
	}
}

// isLTSV reports whether a line has labelled values between tabs, with a status among them.
func isLTSV(text string) bool {
	return strings.Contains(text, "\tstatus:") || strings.HasPrefix(text, "status:") && strings.Contains(text, "\t")
}

// ltsvPair skips what a container's log has put before the first label.
var ltsvPair = regexp.MustCompile(`(?:^| )([A-Za-z_][\w.-]*):(.*)`)

func ltsvFields(text string) fields {
	f := fields{}
	for pair := range strings.SplitSeq(text, "\t") {
		if found := ltsvPair.FindStringSubmatch(pair); found != nil {
			f[strings.ToLower(found[1])] = unescape(found[2], `\x`)
		}
	}
	return f
}
