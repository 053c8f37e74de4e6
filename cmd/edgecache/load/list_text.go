package load

import (
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// parseText reads a line that has a request like GET /path HTTP/1.1 somewhere. Servers and their
// operators put the status and the time in different places around it, so those are found by their form.
func parseText(text string) (e entry, err error) {
	head, after, _ := strings.Cut(text, " HTTP/")
	space := strings.LastIndexByte(head, ' ')
	before := strings.TrimRight(head[:max(space, 0)], methodLetters)
	method, target := head[len(before):max(space, 0)], head[space+1:]
	after = strings.TrimLeft(after, "0123456789.")
	switch {
	case method == "":
		return e, errRequest
	case strings.HasSuffix(before, `"`) && !strings.HasPrefix(after, `"`):
		return e, errCut
	case strings.HasSuffix(before, `, request: "`): // nginx's error log, whose requests are in the access log too
		return otherMessage(), nil
	}
	left := wordsOf(before)
	status, took, escape := statusAround(left, firstWord(after)), traefikDuration(after), `\x`
	if i := haproxyTimers(left); i >= 0 {
		status, escape = left[i+1], "#"
		took, _ = time.ParseDuration(left[i][strings.LastIndexByte(left[i], '/')+1:] + "ms") // haproxyTimers has checked it
	}
	if e.time = lastTime(left); e.time.IsZero() {
		e.time = lastTime(wordsOf(after))
	}
	// HAProxy and Traefik give the start of a request, but write their lines in the order of the ends.
	if !e.time.IsZero() {
		e.time = e.time.Add(took)
	}
	err = e.setLogged(method, unescape(target, escape), status)
	return e, err
}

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
	// AWS's load balancers have three times, their own status, the target's, and two sizes.
	if n := len(left); n >= 9 && strings.ContainsAny(left[n-5], ".-") && strings.ContainsAny(left[n-6], ".-") && len(left[n-4]) == 3 && isNumber(left[n-1]) {
		return left[n-4]
	}
	if n := len(left); n > 0 && isKnownStatus(left[n-1]) && !isKnownStatus(next) {
		return left[n-1]
	}
	return next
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

// traefikDuration reads the last word of a line, if that is like 12ms.
func traefikDuration(line string) time.Duration {
	if !strings.HasSuffix(line, "ms") {
		return 0
	}
	took, _ := time.ParseDuration(line[strings.LastIndexByte(line, ' ')+1:]) // any other word adds nothing
	return took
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
