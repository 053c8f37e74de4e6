package outbound

import (
	"encoding/json"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

// Masked stands for a secret in a text.
const Masked = "***"

const (
	leastEchoed     = 4        // bytes; a shorter secret could occur in any sentence
	leastRemembered = 6        // bytes
	leastWord       = 12       // a shorter secret of lower-case letters alone may be an ordinary word
	mostRemembered  = 16 << 10 // bytes
	perSource       = 32       // errors quote a secret for a while after it was renewed
)

// process has every secret that was read through this package. It is a package
// variable so that nobody can get a secret without the redactor learning of it.
var process Redactor

// Redact returns a text without the secrets that this process has read, and without
// the credentials in URLs. Call it before cutting a text short, because it cannot
// recognize a part of a secret.
func Redact(text string) string { return textfile.WithoutCredentials(process.Redact(text)) }

// ReadSecret is [textfile.ReadSecret] for a secret that [Redact] must hide.
func ReadSecret(path string) (string, error) {
	secret, err := textfile.ReadSecret(path)
	process.Remember("file "+path, secret)
	return secret, err
}

// Remember has [Redact] hide secrets that a server has issued. See [Redactor.Remember].
func Remember(source string, secrets ...string) { process.Remember(source, secrets...) }

// A Redactor hides the secrets that it was told. The zero value knows none. It is
// safe for concurrent use.
type Redactor struct {
	mu       sync.RWMutex        // protects the fields below
	bySource map[string][]string // the most recent secret last
	byStart  map[string][]string // all spellings by their first bytes, once for each source
}

// Remember adds secrets. Of each source, such as a file, only the most recent ones
// are kept. Short secrets and ordinary words are ignored: to hide "consul" in every
// message would garble the messages, and give the secret away.
func (r *Redactor) Remember(source string, secrets ...string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.bySource == nil {
		r.bySource, r.byStart = map[string][]string{}, map[string][]string{}
	}
	for _, secret := range secrets {
		if !IsDistinctive(secret) || len(secret) > mostRemembered {
			continue
		}
		recent := r.bySource[source]
		if i := slices.Index(recent, secret); i >= 0 {
			r.bySource[source] = append(slices.Delete(recent, i, i+1), secret)
			continue
		}
		if len(recent) == perSource {
			r.forgetLocked(recent[0])
			recent = slices.Delete(recent, 0, 1)
		}
		r.bySource[source] = append(recent, secret)
		for _, s := range Spellings(secret) {
			r.byStart[s[:leastRemembered]] = append(r.byStart[s[:leastRemembered]], s)
		}
	}
}

func (r *Redactor) forgetLocked(secret string) {
	for _, s := range Spellings(secret) {
		start := s[:leastRemembered]
		i := slices.Index(r.byStart[start], s)
		if r.byStart[start] = slices.Delete(r.byStart[start], i, i+1); len(r.byStart[start]) == 0 {
			delete(r.byStart, start)
		}
	}
}

// Redact returns a text without the remembered secrets. It matches whole secrets only.
// Otherwise a client whose words are repeated could guess one byte after the other.
func (r *Redactor) Redact(text string) string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	var out strings.Builder
	done := 0 // the text before it is written or hidden
	for at := 0; at+leastRemembered <= len(text); at++ {
		for _, s := range r.byStart[text[at:at+leastRemembered]] {
			if !strings.HasPrefix(text[at:], s) {
				continue
			}
			if at >= done {
				out.WriteString(text[done:at] + Masked)
			}
			done = max(done, at+len(s))
		}
	}
	if done == 0 {
		return text
	}
	return out.String() + text[done:]
}

// IsDistinctive reports whether a secret is unlikely to occur in a text by chance.
func IsDistinctive(secret string) bool {
	isWord := !strings.ContainsFunc(secret, func(r rune) bool { return r < 'a' || r > 'z' })
	return len(secret) >= leastWord || len(secret) >= leastRemembered && !isWord
}

// Spellings returns a secret as it is, and as URLs, JSON and Go's %q have it. It escapes
// up to twice, because messages quote requests in which the secret is escaped already.
func Spellings(secret string) []string { return withEscaped(withEscaped([]string{secret})) }

var quotesEscaped = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

func withEscaped(texts []string) (list []string) {
	for _, text := range texts {
		inJSON, _ := json.Marshal(text) // every string has a form in JSON
		inGo := strconv.Quote(text)
		inner := string(inJSON[1 : len(inJSON)-1])
		list = append(list, text, url.QueryEscape(text), url.PathEscape(text), inGo[1:len(inGo)-1],
			quotesEscaped.Replace(text), inner, strings.ReplaceAll(inner, "/", `\/`))
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// WithoutEcho hides the credentials of one request in the answer to it, because some
// servers repeat a key that they refuse. Unlike [Redact], it also hides plain words.
func WithoutEcho(said string, sent []string) string {
	var all []string
	for _, secret := range sent {
		if len(secret) >= leastEchoed {
			all = append(all, Spellings(secret)...)
		}
	}
	// Replace the longest first, because a shorter secret may be a part of it.
	slices.SortFunc(all, func(a, b string) int { return len(b) - len(a) })
	for _, s := range all {
		said = strings.ReplaceAll(said, s, Masked)
	}
	return said
}
