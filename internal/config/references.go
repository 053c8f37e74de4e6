package config

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/strictyaml"
)

// references replaces ${env.NAME} and ${file.PATH} in secrets. It does so while the configuration is
// read, so that fingerprints and reloads compare the secrets themselves. A reference that leads
// nowhere is a warning and stays as it is, because it may be a part of a real password.
type references struct {
	environ  []string
	dir      string // where relative paths start
	warnings []string
}

// fillsItsHeaders has the types whose adapters replace references at each request.
var fillsItsHeaders = []string{"http", "a2a", "tools"}

var (
	wholeFile     = regexp.MustCompile(`^\$\{file\.([^}]+)\}$`)
	shellVariable = regexp.MustCompile(`\$\{[A-Z_][A-Z0-9_]*\}`)
)

// resolveReferences replaces them in all secrets, and returns warnings.
func (s Source) resolveReferences(c *Config) []string {
	r := references{environ: s.Environ, dir: "."}
	if c.Node.RelativeTo == relativeToFile {
		r.dir = filepath.Dir(s.File)
	}
	for i := range c.Registries {
		r.inFields(fmt.Sprintf("registries[%d]", i), c.Registries[i].fields(), !slices.Contains(fillsItsHeaders, c.Registries[i].Type))
	}
	for i := range c.Feeds {
		r.inFields(fmt.Sprintf("feeds[%d]", i), c.Feeds[i].fields(), false)
	}
	for i := range c.Filters {
		c.Filters[i].Config = r.inSettings(fmt.Sprintf("filters[%d].config", i), c.Filters[i].Config)
	}
	return r.warnings
}

func (r *references) inFields(at string, fields []strictyaml.Field, withHeaders bool) {
	for _, f := range fields {
		key := at + "." + f.Key
		file := slices.IndexFunc(fields, func(other strictyaml.Field) bool { return other.Key == f.Key+"_file" })
		switch value := f.Value.Addr().Interface().(type) {
		case *map[string]any:
			*value = r.inSettings(key, *value)
		case *map[string]string:
			if f.Key == "headers" && withHeaders {
				r.inHeaders(key, *value)
			}
		default:
			switch {
			case file >= 0:
				r.inSecret(key, f.Value, fields[file].Value)
			case f.Key == "address" || f.Key == "proxy":
				r.inAddresses(key, f.Value)
			case f.Value.Kind() == reflect.Struct:
				r.inFields(key, strictyaml.Fields(f.Value), false)
			}
		}
	}
}

// inSecret makes a secret that is nothing but a file the key with _file, so that it can be renewed.
func (r *references) inSecret(key string, text, file reflect.Value) {
	filled := r.fill(key, text.String(), nil)
	if path := wholeFile.FindStringSubmatch(text.String()); path != nil && filled != text.String() && file.IsZero() {
		file.SetString(r.path(path[1]))
		filled = ""
	}
	text.SetString(filled)
}

func (r *references) inHeaders(key string, headers map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		headers[name] = r.fill(key+"."+name, headers[name], nil)
	}
}

// inAddresses escapes what it puts into the login of a URL.
func (r *references) inAddresses(key string, v reflect.Value) {
	if v.Kind() == reflect.Slice {
		for i := range v.Len() {
			r.inAddresses(key, v.Index(i))
		}
		return
	}
	text, login := v.String(), ""
	if at := strings.LastIndexByte(text, '@'); at >= 0 && strings.Contains(text[:at], "://") {
		login, text = text[:at], text[at:]
	}
	v.SetString(r.fill(key, login, func(part string) string { return url.User(part).String() }) + r.fill(key, text, nil))
}

// inSettings looks at those settings of a plugin that are named like secrets. Others are the plugin's own text.
func (r *references) inSettings(key string, settings map[string]any) map[string]any {
	if !slices.ContainsFunc(outbound.SecretsOfConfig(settings), outbound.Reference.MatchString) {
		return settings // ReplaceSecrets would make texts of numbers
	}
	return outbound.ReplaceSecrets(settings, func(text string) string { return r.fill(key, text, nil) })
}

// fill returns a text with its references replaced. escape may be nil.
func (r *references) fill(key, text string, escape func(string) string) string {
	if shellVariable.MatchString(text) {
		r.warnings = append(r.warnings, key+": ${NAME} is sent as it is written; ${env.NAME} stands for a variable")
	}
	return outbound.Reference.ReplaceAllStringFunc(text, func(found string) string {
		part := outbound.Reference.FindStringSubmatch(found)
		if part[1] == "" {
			return found
		}
		secret, err := r.read(part[1], part[2])
		if err != nil {
			r.warnings = append(r.warnings, fmt.Sprintf("%s: %v, so the reference to it is sent as it is written", key, err))
			return found
		}
		if escape != nil {
			return escape(secret)
		}
		return secret
	})
}

func (r *references) read(kind, name string) (string, error) {
	if kind == "file." {
		return outbound.ReadSecret(r.path(name))
	}
	for _, variable := range slices.Backward(r.environ) {
		if value, ok := strings.CutPrefix(variable, name+"="); ok && value != "" {
			return outbound.Password(name, WithoutCR(value), "").Get()
		}
	}
	return "", errors.New("the environment has no variable " + name)
}

func (r *references) path(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return from(r.dir, name)
}
