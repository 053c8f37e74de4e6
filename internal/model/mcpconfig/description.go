package mcpconfig

import (
	"cmp"
	"errors"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// isDescription reports whether a value is a server.json, or an entry with one. It has a
// field then that no service of edgecache's own form has.
func isDescription(v any) bool {
	has := func(key string) bool { return at(v, key) != nil }
	return at(v, "server", "name") != nil || !has("instances") && !has("document") && has("name") &&
		(slices.ContainsFunc([]string{"$schema", "packages", "remotes", "version_detail"}, has) || has("version") && has("description"))
}

// description returns the server of a server.json. Such a file is written to be published,
// so it stays as it is, but for what may be secret.
func description(v any) Server {
	server, wrapped := at(v, "server").(object)
	var meta object
	if wrapped {
		meta, _ = at(v, "_meta").(object)
	} else if server, _ = v.(object); server == nil {
		return Server{Err: errors.New(`a server with "name" and "version" expected`)}
	}
	name, _ := server["name"].(string)
	server["version"] = cmp.Or(textOf(server["version"]), textOf(at(server, "version_detail", "version")), noVersion)
	hide(server)
	hide(meta)
	return entry(name, server, meta)
}

// WithoutSecrets returns a part of a server.json, such as a package, without what may be secret.
// A part without secrets keeps its bytes.
func WithoutSecrets(part []byte) ([]byte, error) {
	given, err := decode(part)
	if err != nil {
		return nil, err
	}
	hidden, _ := decode(part) // a copy, since hide changes its argument
	if hidden = hide(hidden); reflect.DeepEqual(hidden, given) {
		return part, nil
	}
	return encode(hidden)
}

// hide takes the secrets out of a part of a server.json, and returns it.
func hide(v any) any {
	switch v := v.(type) {
	case string:
		return withoutLogins(v)
	case []any:
		for i := range v {
			v[i] = hide(v[i])
		}
	case object:
		for _, key := range keysOf(v) {
			hideField(v, key)
		}
	}
	return v
}

func hideField(o object, key string) {
	list, isList := o[key].([]any)
	_, isFlag := o[key].(bool)
	switch plain := strings.ToLower(strings.ReplaceAll(key, "_", "")); {
	case plain == "environmentvariables", plain == "headers", plain == "env":
		if !isList {
			delete(o, key)
			return
		}
		o[key] = slices.DeleteFunc(list, func(in any) bool { return !hideNamed(in) })
	case plain == "packagearguments", plain == "runtimearguments":
		o[key] = hideArguments(list)
	case plain == "variables":
		for _, name := range keysOf(o[key]) {
			if !hideInput(at(o[key], name), name, false) {
				o[key].(object)[name] = object{"isRequired": true}
			}
		}
	case plain == "args", outbound.IsSecretName(key) && !isFlag:
		delete(o, key)
	case plain == "url" && (o["type"] != nil || o["transport_type"] != nil):
		if address, _ := withoutKeys(textOf(o[key]), likelyKeys); address != textOf(o[key]) {
			o[key] = cmp.Or(address, "{url}")
			declareVariables(o)
		}
	default:
		o[key] = hide(o[key])
	}
}

// hideNamed takes the secrets out of a header or a variable of the environment, and reports
// whether v is one.
func hideNamed(v any) bool {
	name := bareName(textOf(at(v, "name")))
	if name == "" {
		return false
	}
	v.(object)["name"] = name
	return hideInput(v, name, true)
}

// hideArguments takes the secrets out of a list of arguments. A value may follow its option
// as an argument of its own.
func hideArguments(list []any) []any {
	kept, before := []any{}, ""
	for _, in := range list {
		if word, is := in.(string); is {
			in = object{"type": "positional", "value": word}
		}
		name := cmp.Or(textOf(at(in, "name")), before)
		value := textOf(at(in, "value"))
		if before = ""; value == "" && strings.HasPrefix(textOf(at(in, "name")), "-") {
			before = name
		} else if isOption(value, name) {
			name, before = "", value
		}
		if outbound.IsSecretSetting(textOf(at(in, "valueHint"))) {
			name = "secret"
		}
		header := name == "-H" || strings.HasPrefix(name, "--header")
		if hideInput(in, name, header) {
			if o := in.(object); o["name"] == nil && o["value"] == nil && o["valueHint"] == nil && o["value_hint"] == nil {
				o["valueHint"] = cmp.Or(strings.TrimLeft(name, "-"), "argument") // the schema wants one of them
			}
			kept = append(kept, in)
		}
	}
	return kept
}

func isOption(text, before string) bool {
	return optionIn(text, before) != nil && !strings.Contains(text, "=")
}

// hideInput takes the secrets out of an argument, a header or a variable, and reports
// whether v is one. If fixed is set, any value counts as secret, but not any default.
func hideInput(v any, name string, fixed bool) bool {
	in, ok := v.(object)
	if !ok {
		return false
	}
	secret := in["isSecret"] == true || in["is_secret"] == true || outbound.IsSecretSetting(strings.TrimLeft(name, "-")) ||
		strings.HasSuffix(strings.ToUpper(name), "_KEY")
	for _, key := range []string{"value", "default"} {
		if in[key] == nil {
			continue
		}
		text := textOf(in[key])
		if text == "" || !isTemplate(text, secret) && (secret || fixed && key == "value" || hasSecret(text)) {
			if delete(in, key); text != "" {
				in["isRequired"] = true
			}
		}
	}
	if secret {
		delete(in, "choices")
	}
	if secret || hasSecret(textOf(in["placeholder"])) {
		delete(in, "placeholder")
	}
	if name := textOf(in["name"]); strings.ContainsAny(name, "= ") && hasSecret(name) {
		in["name"] = name[:strings.IndexAny(name, "= ")]
	}
	hide(in)
	return true
}

var (
	// template matches a value that a variable fills, as in "Bearer {token}" or "TOKEN={token}".
	template   = regexp.MustCompile(`^(?:([\w-]+)(=|: ?))?(?:(?i:bearer|basic|token) )?\$?\{[\w.-]+\}$`)
	assignment = regexp.MustCompile(`([\w-]+)["']?\s*[=:]\s*["']?[^\s{"']`)
	envName    = regexp.MustCompile(`^[A-Z]+(?:_[A-Z]+)*$`)
	piece      = regexp.MustCompile(`[\w.-]+`)
)

// isTemplate reports whether a value has no more than a variable, and perhaps a name before it.
// A key may stand in the place of that name, as in "KEY:{region}". So in a value that is secret,
// the name must be recognizable as one.
func isTemplate(text string, secret bool) bool {
	found := template.FindStringSubmatch(text)
	if found == nil {
		return false
	}
	name, sign := found[1], found[2]
	if name == "" || sign == "=" && envName.MatchString(name) {
		return true
	}
	return !hasKey(name, false) && (!secret || outbound.IsSecretName(name))
}

// hasSecret reports whether a value may have a secret, although its name does not say so.
func hasSecret(text string) bool {
	if isOption(text, "") || envName.MatchString(text) && strings.Contains(text, "_") {
		return false
	}
	if strings.Contains(text, "://") {
		address, _ := withoutKeys(text, likelyKeys)
		return address != text
	}
	for _, found := range assignment.FindAllStringSubmatch(text, -1) {
		if envName.MatchString(found[1]) || outbound.IsSecretSetting(strings.TrimLeft(found[1], "-")) {
			return true
		}
	}
	pieces := piece.FindAllString(placeholder.ReplaceAllString(text, ""), -1)
	return len(outbound.KeysInPath(pieces)) > 0 || textfile.WithoutCredentials(text) != text
}
