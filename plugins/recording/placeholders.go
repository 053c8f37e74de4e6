// Package recording has what fixtures share that a program writes: placeholders for
// their secrets, and YAML that is read back as it was written.
package recording

import (
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// Placeholders take the place of secrets. A secret has the same placeholder everywhere,
// so a plugin still finds equal what was equal.
type Placeholders struct {
	of       map[string]string // the placeholder of each spelling of a secret
	anywhere *strings.Replacer // of the secrets that occur nowhere by chance
	all      *strings.Replacer
}

// NewPlaceholders numbers the secrets. With sameLength, each placeholder is as long as its
// secret, because binary protocols state the lengths of their texts.
func NewPlaceholders(secrets []string, sameLength bool) *Placeholders {
	p := &Placeholders{of: map[string]string{}}
	distinctive := map[string]bool{}
	secrets = slices.Compact(slices.Sorted(slices.Values(secrets)))
	for i, secret := range slices.DeleteFunc(secrets, func(s string) bool { return s == "" }) {
		text := fmt.Sprint("redacted-", i+1)
		if sameLength {
			text = strings.Repeat("x", len(secret)) + text
			text = text[len(text)-len(secret):]
		}
		for _, s := range outbound.Spellings(secret) {
			p.of[s], distinctive[s] = text, outbound.IsDistinctive(secret)
		}
	}
	var some, all []string
	for _, s := range slices.SortedFunc(maps.Keys(p.of), func(a, b string) int { return len(b) - len(a) }) {
		if all = append(all, s, p.of[s]); distinctive[s] {
			some = append(some, s, p.of[s])
		}
	}
	p.anywhere, p.all = strings.NewReplacer(some...), strings.NewReplacer(all...)
	return p
}

// SecretsOfConfig returns the secrets in a plugin's configuration, also those in its URLs.
func SecretsOfConfig(config map[string]any) []string {
	all := outbound.SecretsOfConfig(config)
	outbound.ReplaceTexts(config, func(text string) string {
		if u, err := url.Parse(text); err == nil {
			password, _ := u.User.Password()
			all = append(append(all, password), outbound.SecretsOfBody(u.RawQuery)...)
		}
		return text
	})
	return all
}

// wholeValue matches a value in a query, a form, a cookie or JSON, or the password in a
// URL, in its only group that is not empty.
var wholeValue = regexp.MustCompile(`=([^&;\s"]+)|:\s*"((?:[^"\\=@]|\\.)+)"|:([^/:@\s"]+)@`)

// In replaces the secrets in a text. A short secret, such as "admin", is only replaced
// where it is a whole value. Other secrets of this process are masked.
func (p *Placeholders) In(text string) string {
	return outbound.RedactKnown(wholeValue.ReplaceAllStringFunc(p.anywhere.Replace(text), func(found string) string {
		value := strings.Join(wholeValue.FindStringSubmatch(found)[1:], "")
		if placeholder, ok := p.of[value]; ok {
			return strings.Replace(found, value, placeholder, 1)
		}
		return found
	}))
}

// InValue does the same for a text that may be a secret as a whole.
func (p *Placeholders) InValue(text string) string {
	if placeholder, ok := p.of[text]; ok {
		return placeholder
	}
	return p.In(text)
}

// Everywhere also replaces short secrets wherever they occur. It is for bytes of a
// protocol in which nobody can tell where a value begins.
func (p *Placeholders) Everywhere(text string) string {
	return outbound.RedactKnown(p.all.Replace(text))
}

// InForm returns a copy of decoded JSON without secrets.
func (p *Placeholders) InForm(form map[string]any) map[string]any {
	return outbound.ReplaceTexts(form, p.InValue).(map[string]any)
}

// InConfig returns a copy of a plugin's configuration without secrets.
func (p *Placeholders) InConfig(config map[string]any) map[string]any {
	config = outbound.ReplaceTexts(outbound.ReplaceSecrets(config, p.InValue), p.In).(map[string]any)
	p.inKeys(config)
	return config
}

// inKeys replaces secrets that are keys, as in a table of tenants by their tokens.
func (p *Placeholders) inKeys(form map[string]any) {
	for _, key := range slices.Collect(maps.Keys(form)) {
		value := form[key]
		if inner, ok := value.(map[string]any); ok {
			p.inKeys(inner)
		}
		delete(form, key)
		form[p.In(key)] = value
	}
}
