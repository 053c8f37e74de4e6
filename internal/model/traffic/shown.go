package traffic

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// maxShown bounds a name for people, in bytes.
const maxShown = 200

// Shown returns the name without secrets and control characters. A URL loses its headers, what
// looks like a token in its path, and the values of all parameters, because a secret may have any name.
// Of a path that may be one client's own, only the first segment is left.
func (r *Request) Shown() string {
	name := outbound.Redact(r.Name)
	if r.URL || strings.Contains(r.Name, "?") { // an explanation is asked for by URL, too
		target, variant, _ := strings.Cut(r.Name, "#")
		private := strings.Contains(variant, "@") || r.mayBePrivate()
		name = "/" + word.ReplaceAllStringFunc(outbound.Redact(withoutValues(target, private)), withoutToken)
	}
	if name = cmp.Or(r.Detail().ShownAs, name); len(name) > maxShown {
		name = name[:maxShown] + "…"
	}
	return strings.Map(printable, name)
}

// mayBePrivate is also true if the origin has had no chance to say so.
func (r *Request) mayBePrivate() bool {
	switch r.Reason {
	case "credentials", "private", "rule", "parent":
		return true
	}
	d := r.Detail()
	unanswered := r.Outcome >= Refused || r.Outcome == Denied
	return unanswered || d.Private || slices.ContainsFunc(d.Fetches, func(f Request) bool { return f.mayBePrivate() })
}

func printable(r rune) rune {
	if !unicode.IsPrint(r) {
		return unicode.ReplacementChar
	}
	return r
}

func withoutValues(target string, private bool) string {
	path, query, asks := strings.Cut(target, "?")
	path = userInfo.ReplaceAllString(path, outbound.Masked+"@")
	if first, rest, _ := strings.Cut(path, "/"); private && rest != "" {
		path = first + "/" + outbound.Masked
	}
	if before, _, found := strings.Cut(path, ";"); found { // as in ;jsessionid=
		path = before + ";" + outbound.Masked
	}
	if !asks {
		return path
	}
	pairs := strings.Split(query, "&")
	for i, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		pairs[i] = key + "=" + outbound.Masked
		if strings.Trim(value, "=") == "" { // the key may be a token, with the padding of base64
			pairs[i] = outbound.Masked
		}
	}
	return path + "?" + strings.Join(pairs, "&")
}

var (
	userInfo = regexp.MustCompile(`[^/:@]*:[^/@]*@`)
	word     = regexp.MustCompile(`(sha256:)?[\w-]{16,}`)
	// randomText is a UUID, or more letters and digits in a row than the name of a package has.
	randomText = regexp.MustCompile(`[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-|[[:alnum:]]{16,}`)
)

func withoutToken(word string) string {
	if strings.HasPrefix(word, "sha256:") {
		return word
	}
	hasDigit, hasUpper := strings.ContainsFunc(word, unicode.IsDigit), strings.ContainsFunc(word, unicode.IsUpper)
	likeBase64, plain := hasDigit && hasUpper, !hasDigit && !hasUpper
	if likeBase64 || !plain && randomText.MatchString(word) {
		return outbound.Masked
	}
	return word
}

// ShownWords returns a text of a client without the words that look like tokens.
func ShownWords(text string) string {
	text = word.ReplaceAllStringFunc(text, withoutToken)
	return strings.Map(printable, text[:min(len(text), maxShown)])
}
