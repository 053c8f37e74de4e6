package adapter

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/outbound"
)

// secretsOf returns the secrets in a request, as far as their names show them.
func secretsOf(r *http.Request, body string) []string {
	return slices.Concat(outbound.SecretsOfHeader(r.Header), outbound.SecretsOfBody(r.URL.RawQuery), outbound.SecretsOfBody(body))
}

// redact replaces the secrets in a fixture by placeholders. A secret has the same
// placeholder everywhere, so the adapter still makes the recorded requests from the
// recorded configuration and answers. sent are the secrets of the requests.
func (f *Fixture) redact(sent []string) {
	replace := placeholders(f.secrets(sent))
	texts := func(form map[string]any) map[string]any {
		return outbound.ReplaceTexts(form, replace.inValue).(map[string]any)
	}
	f.Config = outbound.ReplaceSecrets(f.Config, replace.inValue)
	f.Config = outbound.ReplaceTexts(f.Config, replace.in).(map[string]any)
	for i := range f.Exchanges {
		e := &f.Exchanges[i]
		e.Request, e.Answer = replace.in(e.Request), replace.in(e.Answer)
		if e.Body != nil {
			e.Body = new(replace.in(*e.Body))
		}
		if e.Cut != nil {
			e.Cut = new(len(e.Answer))
		}
		for name, value := range e.AnswerHeaders {
			e.AnswerHeaders[name] = replace.inValue(value)
		}
	}
	for i := range f.Cases {
		c := &f.Cases[i]
		before := fmt.Sprint(c.Record)
		c.Error, c.Version, c.Record = replace.in(c.Error), replace.in(c.Version), texts(c.Record)
		if strings.HasPrefix(c.Version, hashed) && fmt.Sprint(c.Record) != before {
			c.Version = "" // it is a hash of the record with the secret
		}
		if c.Cursor != nil {
			c.Cursor = new(replace.in(*c.Cursor))
		}
		for j := range c.Emits {
			c.Emits[j].Upsert = texts(c.Emits[j].Upsert)
		}
	}
}

// secrets adds the secrets of the configuration and of the answers to those sent.
func (f *Fixture) secrets(sent []string) []string {
	all := slices.Concat(sent, outbound.SecretsOfConfig(f.Config))
	outbound.ReplaceTexts(f.Config, func(text string) string {
		if u, err := url.Parse(text); err == nil {
			password, _ := u.User.Password()
			all = append(append(all, password), outbound.SecretsOfBody(u.RawQuery)...)
		}
		return text
	})
	for _, e := range f.Exchanges {
		all = append(all, outbound.SecretsOfBody(e.Answer)...)
		for name, value := range e.AnswerHeaders {
			all = append(all, outbound.SecretsOfHeader(http.Header{name: {value}})...)
		}
	}
	return all
}

// A replacement puts placeholders in the place of secrets.
type replacement struct {
	of       map[string]string // the placeholder of each spelling of a secret
	anywhere *strings.Replacer // of the secrets that occur nowhere by chance
}

func placeholders(secrets []string) *replacement {
	r := &replacement{of: map[string]string{}}
	distinctive := map[string]bool{}
	slices.Sort(secrets)
	for i, secret := range slices.DeleteFunc(slices.Compact(secrets), func(s string) bool { return s == "" }) {
		for _, s := range outbound.Spellings(secret) {
			r.of[s], distinctive[s] = fmt.Sprint("redacted-", i+1), outbound.IsDistinctive(secret)
		}
	}
	var pairs []string
	for _, s := range slices.SortedFunc(maps.Keys(r.of), func(a, b string) int { return len(b) - len(a) }) {
		if distinctive[s] {
			pairs = append(pairs, s, r.of[s])
		}
	}
	r.anywhere = strings.NewReplacer(pairs...)
	return r
}

// wholeValue matches a value in a query, a form, a cookie or JSON, or the password in a
// URL, in its only group that is not empty.
var wholeValue = regexp.MustCompile(`=([^&;\s"]+)|:\s*"((?:[^"\\=@]|\\.)+)"|:([^/:@\s"]+)@`)

// in replaces the secrets in a text. A short secret, such as "admin", is only replaced
// where it is a whole value.
func (r *replacement) in(text string) string {
	return wholeValue.ReplaceAllStringFunc(r.anywhere.Replace(text), func(found string) string {
		value := strings.Join(wholeValue.FindStringSubmatch(found)[1:], "")
		if placeholder, ok := r.of[value]; ok {
			return strings.Replace(found, value, placeholder, 1)
		}
		return found
	})
}

// inValue does the same for a text that may be a secret as a whole.
func (r *replacement) inValue(text string) string {
	if placeholder, ok := r.of[text]; ok {
		return placeholder
	}
	return r.in(text)
}
