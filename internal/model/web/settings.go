package web

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// Settings are the texts in a handler's configuration. By them, the mirror recognizes the handler's own credentials.
type Settings struct {
	texts  []string // sorted
	digest string
}

// SettingsOf returns the settings of a configuration.
func SettingsOf(config map[string]any) (s Settings) {
	outbound.ReplaceTexts(config, func(text string) string {
		if trimmed := strings.TrimSpace(text); trimmed != "" {
			s.texts = append(s.texts, trimmed)
		}
		return text
	})
	slices.Sort(s.texts)
	s.digest = fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", s.texts)))
	return s
}

// Digest is known only to those who know all settings.
func (s *Settings) Digest() string { return s.digest }

// Have reports whether a text is a setting.
func (s *Settings) Have(text string) bool {
	_, found := slices.BinarySearch(s.texts, text)
	return found
}

// Make reports whether the value of a header is a credential that has no secret but a setting:
//
//	KEY    Bearer KEY    session=KEY    Token token="KEY"    ID:KEY    Basic base64(user:KEY)    Basic base64(KEY:)
func (s *Settings) Make(value string) bool {
	if s.Have(value) {
		return true
	}
	scheme, text, _ := strings.Cut(value, " ")
	if !isWord(scheme) {
		scheme, text = "", value
	}
	if s.Have(text) {
		return true
	}
	if strings.EqualFold(scheme, "Basic") {
		login, _ := base64.StdEncoding.DecodeString(text) // what is left of a wrong one is no setting
		user, password, _ := strings.Cut(string(login), ":")
		return s.Have(string(login)) || s.Have(password) || s.Have(user) && password == ""
	}
	if name, quoted, _ := strings.Cut(text, "="); isWord(name) && s.Have(strings.Trim(quoted, `"`)) {
		return true
	}
	id, key, _ := strings.Cut(text, ":")
	return s.Have(id) && s.Have(key)
}

func isWord(s string) bool { return !strings.ContainsAny(s, ` =:;,"`) }
