package load

import (
	"cmp"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// parseText reads a line that has a request like GET /path HTTP/1.1 somewhere. Servers and their
// operators put the status and the time in different places around it, so those are found by their form.
func parseText(text, captures string) (e entry, err error) {
	before, method, target, after := cutRequest(text)
	switch {
	case strings.Contains(before, `, request: "`): // nginx's error log, whose requests are in the access log too
		return otherMessage(), nil
	case method == "":
		return e, errRequest
	case strings.HasSuffix(before, `"`) && !strings.HasPrefix(after, `"`):
		return e, errCut
	}
	left := wordsOf(before)
	var status, host, when string
	if e.time, when = lastTime(left); e.time.IsZero() {
		e.time, _ = lastTime(wordsOf(after))
	}
	var took time.Duration
	if i := haproxyTimers(left); i >= 0 {
		target, status, took = unescape(target, "#"), left[i+1], haproxyDuration(left[i])
		host = capturedHost(captures)
	} else {
		target, status, took = unescapeQuoted(target), statusAround(left, firstWord(after)), traefikDuration(after)
		host = cmp.Or(hostBefore(before, when), hostAfter(after))
	}
	// HAProxy and Traefik give the start of a request, but write their lines in the order of the ends.
	if !e.time.IsZero() {
		e.time = e.time.Add(took)
	}
	e.host = plainHost(host)
	err = e.setLogged(method, target, status)
	return e, err
}

// cutRequest splits a line at its first request. The method is empty if none stands before the target.
func cutRequest(text string) (before, method, target, after string) {
	head, after, _ := strings.Cut(text, " HTTP/")
	space := strings.LastIndexByte(head, ' ')
	if space < 0 {
		return "", "", head, after
	}
	before = strings.TrimRight(head[:space], methodLetters)
	return before, head[len(before):space], head[space+1:], strings.TrimLeft(after, "0123456789.")
}

// cutCaptures takes out the headers that HAProxy logs in braces before the request, where
// a client's text could be taken for the request. HAProxy escapes each quote in them.
func cutCaptures(text string) (line, captures string) {
	head, rest, quoted := strings.Cut(text, `"`)
	if !quoted || !strings.HasSuffix(head, "} ") {
		return text, ""
	}
	head, captures, _ = strings.Cut(head, "{")
	return head + `"` + rest, captures
}

// serverMessage matches the end of a time and the level in a message of nginx, or of Traefik with or without colours.
var serverMessage = regexp.MustCompile(`:\d\d\S* (\[[a-z]+\] \d+#\d+: |(\x1b\[\d+m)?(DBG|INF|WRN|ERR)\b)`)

func endsWord(r rune) bool {
	switch r {
	case '"', '[', ']', '|', ',', ';':
		return true
	}
	return r <= ' '
}

func wordsOf(text string) []string { return strings.FieldsFunc(text, endsWord) }

// firstWord does not look at the rest, where the user agent is longer than all else.
func firstWord(text string) string {
	for word := range strings.FieldsFuncSeq(text, endsWord) {
		return word
	}
	return ""
}

// statusAround returns the status among the words before a request and the one after it.
func statusAround(left []string, next string) string {
	switch n := len(left); {
	case endsLikeAWS(left):
		return left[n-4]
	case n > 0 && isKnownStatus(left[n-1]) && !isKnownStatus(next):
		return left[n-1]
	}
	return next
}

// endsLikeAWS reports whether the words before a request end as those of AWS's load balancers do: with
// three durations like 0.001 or -1, the balancer's status, the target's status, and two sizes.
func endsLikeAWS(words []string) bool {
	if len(words) < 7 {
		return false
	}
	last := words[len(words)-7:]
	for _, duration := range last[:3] {
		if whole, fraction, _ := strings.Cut(duration, "."); duration != "-1" && (!isNumber(whole) || !isNumber(fraction)) {
			return false
		}
	}
	return isNumber(last[3]) && isNumber(last[6])
}

func isNumber(word string) bool { return word != "" && strings.Trim(word, "0123456789") == "" }

func isKnownStatus(word string) bool {
	if len(word) != 3 {
		return false
	}
	n, _ := strconv.Atoi(word) // no status is 0
	return http.StatusText(n) != ""
}

var fiveTimers = regexp.MustCompile(`^(-?\d+/){4}\+?\d+$`)

// haproxyTimers returns the index of a word like 0/0/1/5/6, which the status follows, or -1.
func haproxyTimers(words []string) int {
	for i := range len(words) - 1 {
		if strings.Count(words[i], "/") == 4 && fiveTimers.MatchString(words[i]) {
			return i
		}
	}
	return -1
}

// haproxyDuration reads the last of the five timers, which is the total.
func haproxyDuration(timers string) time.Duration {
	took, _ := time.ParseDuration(timers[strings.LastIndexByte(timers, '/')+1:] + "ms") // a number too large adds nothing
	return took
}

// traefikDuration reads the last word of a line, if that is like 12ms. It keeps whole seconds,
// like the time of the line, so that the [logClock] spreads the requests of each second.
func traefikDuration(line string) time.Duration {
	if !strings.HasSuffix(line, "ms") {
		return 0
	}
	took, _ := time.ParseDuration(line[strings.LastIndexByte(line, ' ')+1:]) // any other word adds nothing
	return took.Truncate(time.Second)
}

// apacheEscapes turns the two escapes that only Apache has into those of nginx.
var apacheEscapes = strings.NewReplacer(`\"`, `\x22`, `\\`, `\x5C`)

func unescapeQuoted(text string) string {
	if !strings.Contains(text, `\`) {
		return text
	}
	return unescape(apacheEscapes.Replace(text), `\x`)
}

// unescape turns nginx's \x22 or HAProxy's #22 into the byte that the client sent.
func unescape(text, mark string) string {
	if !strings.Contains(text, mark) {
		return text
	}
	var b strings.Builder
	for i := 0; i < len(text); i++ {
		if rest, ok := strings.CutPrefix(text[i:], mark); ok && len(rest) >= 2 {
			if n, err := strconv.ParseUint(rest[:2], 16, 8); err == nil {
				b.WriteByte(byte(n))
				i += len(mark) + 1
				continue
			}
		}
		b.WriteByte(text[i])
	}
	return b.String()
}
