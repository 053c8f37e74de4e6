package load

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// hostKeys are those of the host that a client asked for, in a log with keys. Traefik's RequestAddr has the port too.
var hostKeys = []string{
	"requestaddr", "requesthost", "request.host", "http_host", "request_host", "vhost", "virtualhost", "authority", ":authority",
}

// siteKeys name the site that has answered, which may have further hosts.
var siteKeys = []string{"domain", "server_name"}

// host takes no address from the key host, where LTSV and Fluentd put the client.
func (f fields) host() string {
	if host := f.first(hostKeys); host != "" {
		return host
	}
	if _, err := netip.ParseAddr(f["host"]); err == nil {
		return f.first(siteKeys)
	}
	return cmp.Or(f.first([]string{"host"}), f.first(siteKeys))
}

// plainHost returns the value for the header Host, or "" if the text is none. Apache and AWS
// log the usual port, which clients leave out.
func plainHost(text string) string {
	if strings.Trim(text, "-_") == "" || strings.Trim(text, nameLetters+":[]") != "" {
		return ""
	}
	return strings.Clone(strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(text), ":80"), ":443"))
}

const (
	letters     = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	nameLetters = letters + "0123456789-_."
)

// isHostName reports whether a word is like shop.example or shop:8080. A line of text has no
// labels, so a host without a dot or a port, or an address, could be anything.
func isHostName(word string) bool {
	name, port, hasPort := strings.Cut(word, ":")
	dot := strings.LastIndexByte(name, '.')
	last := name[dot+1:]
	if last == "" || strings.IndexByte(letters, last[0]) < 0 || strings.Trim(name, nameLetters) != "" {
		return false
	}
	return hasPort && isNumber(port) || !hasPort && dot > 0
}

func firstHostName(words []string) string {
	for _, word := range words {
		if label, value, found := strings.Cut(word, "="); found && (label == "host" || slices.Contains(hostKeys, label)) {
			word = value
		}
		if word = strings.Trim(word, `"[]`); isHostName(word) {
			return word
		}
	}
	return ""
}

// hostBefore finds the host before the request in a line of text. when is the first word of the time there, or "".
// The client, the user and a word of syslog may look like a host, so their places are left out.
func hostBefore(before, when string) string {
	at := 0
	if when != "" {
		at = strings.LastIndex(before, when)
	}
	// The common log format has the client, a dash and the user before the time. A host leads them, or replaces the dash.
	var places []string
	head := strings.Fields(strings.TrimRight(before[:at], `["`))
	for _, back := range []int{4, 2} {
		if len(head) >= back {
			places = append(places, head[len(head)-back])
		}
	}
	return firstHostName(append(places, wordsOf(before[at:])...))
}

// envoyAuthority matches the default formats of Envoy and Istio from their two sizes and two durations on.
// X-Forwarded-For, the user agent and the request's id stand before the host.
var envoyAuthority = regexp.MustCompile(` \d+ \d+ \d+ (?:\d+|-) "[^"]*" ".*?" "[^"]*" "([^"]*)" "`)

// envoyQuoted is how many texts in quotes a line needs before it is worth that search.
const envoyQuoted = 5

// hostAfter finds the host after the request in a line of text.
func hostAfter(after string) string {
	var words, quoted []string
	for i, part := range strings.Split(strings.ReplaceAll(strings.TrimPrefix(after, `"`), `\"`, ""), `"`) {
		if i%2 == 0 {
			words = append(words, wordsOf(part)...)
		} else {
			quoted = append(quoted, part)
		}
	}
	if len(quoted) >= envoyQuoted {
		if found := envoyAuthority.FindStringSubmatch(after); found != nil {
			return found[1]
		}
	}
	// The referrer and the user agent stand side by side, and a client may have put a name into either.
	if len(quoted) >= 2 {
		referrer := 0
		if len(quoted) > 2 && isReferrer(quoted[1]) && !isReferrer(quoted[0]) {
			referrer = 1
		}
		quoted = slices.Delete(quoted, referrer, referrer+2)
	}
	return firstHostName(append(quoted, words...))
}

func isReferrer(text string) bool { return text == "-" || isURL(text) }

// capturedHost finds the host among the headers that HAProxy has captured, as in {a.test|curl/8}.
func capturedHost(captures string) string {
	return firstHostName(strings.FieldsFunc(captures, func(r rune) bool { return strings.ContainsRune("{|}", r) }))
}
