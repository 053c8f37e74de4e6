package mcpconfig

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// A strictness says which parts of a URL count as secret. Its login always does.
type strictness int

const (
	namedValues strictness = iota // values of the query that are named like secrets
	likelyKeys                    // also what may be a key, in the path or the query
	allValues                     // also all other values of the query
)

var (
	placeholder = regexp.MustCompile(`\{([\w.-]+)\}`)
	// urlParts matches the scheme, the login, the host, the path and the query. A URL may
	// begin with a variable in place of the first three.
	urlParts  = regexp.MustCompile(`^(?:([\w+.:-]+://)(?:[^/?#]*@)?((?:[\pL\pN_.{}-]*|\[[\w:.]+\])(?::(?:\d+|\{[\w.-]+\}))?)|(\{[\w.-]+\}))(/[^?#]*)?(?:\?([^#]*))?(?:#.*)?$`)
	urlInText = regexp.MustCompile(`[\w+.-]+://[^\s"'<>]+`)
	inputName = regexp.MustCompile(`^[\w.-]+$`)
)

// withoutKeys returns a URL without its login, and with variables in place of its other
// secrets. ok is false if it is no URL, so that nobody can tell where they are.
func withoutKeys(address string, strict strictness) (_ string, ok bool) {
	part := urlParts.FindStringSubmatch(address)
	if part == nil {
		return "", false
	}
	segments := strings.Split(part[4], "/")
	if strict >= likelyKeys {
		for _, i := range outbound.KeysInPath(strings.Split(placeholder.ReplaceAllString(part[4], ""), "/")) {
			segments[i] = "{path_" + strconv.Itoa(i) + "}"
		}
	}
	out := part[1] + part[2] + part[3] + strings.Join(segments, "/")
	if part[5] == "" {
		return out, true
	}
	pairs := strings.Split(part[5], "&")
	for i, pair := range pairs {
		name, value, named := strings.Cut(pair, "=")
		switch {
		case !named || !inputName.MatchString(name) || value == "" || value == "=": // a key may end in =
			if strict == allValues || strict == likelyKeys && outbound.MayBeKey(pair) {
				pairs[i] = "{query_" + strconv.Itoa(i+1) + "}"
			}
		case placeholder.ReplaceAllString(value, "") == "", value == "true", value == "false":
		case strict == allValues, outbound.IsSecretSetting(name), strict == likelyKeys && outbound.MayBeKey(value):
			pairs[i] = name + "={" + name + "}"
		}
	}
	return out + "?" + strings.Join(pairs, "&"), true
}

// withoutLogins returns a text whose URLs have no logins and no named secrets.
func withoutLogins(text string) string {
	return urlInText.ReplaceAllStringFunc(text, func(address string) string {
		if !strings.ContainsAny(address, "@?") {
			return address
		}
		if out, ok := withoutKeys(address, namedValues); ok {
			return out
		}
		return outbound.Masked
	})
}

// declareVariables adds the variables in the URL of a remote that it lacks.
func declareVariables(remote object) {
	for _, found := range placeholder.FindAllStringSubmatch(textOf(remote["url"]), -1) {
		variables, ok := remote["variables"].(object)
		if !ok {
			variables = object{}
			remote["variables"] = variables
		}
		if variables[found[1]] == nil {
			variables[found[1]] = object{"isRequired": true, "isSecret": true}
		}
	}
}
