package config

import (
	"encoding"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/base/units"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry/tools"
)

// masked stands for a secret.
const masked = outbound.Masked

// Effective returns the configuration as YAML. If a node reads that, it gets
// the same configuration, apart from the secrets, which are masked.
func (c *Config) Effective() (string, error) {
	shown := *c
	shown.Filters = slices.Clone(c.Filters)
	for i, f := range c.Filters {
		shown.Filters[i].Config = outbound.ReplaceTexts(f.Config, func(text string) string {
			if slices.Contains(f.Secrets, text) {
				return masked
			}
			return text
		}).(map[string]any)
		for _, name := range c.undefined[f.Name] {
			shown.Filters[i].Config[name] = nil
		}
	}
	text, err := yaml.MarshalWithOptions(plain(reflect.ValueOf(&shown).Elem()), yaml.IndentSequence(true))
	return string(text), err
}

// plain converts a value to ordered maps, lists and scalars. It masks secrets,
// and leaves out pointers that are nil.
func plain(v reflect.Value) any {
	if v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	if n, ok := v.Interface().(strictyaml.Number); ok {
		return n
	}
	if rate, ok := v.Interface().(units.Rate); ok && !strings.Contains(rate.String(), "/") {
		return plain(reflect.ValueOf(new(float64(rate))))
	}
	if server, ok := v.Interface().(tools.Server); ok {
		server.URL = outbound.RedactKnown(server.Redacted())
		return plainObject(strictyaml.Fields(reflect.ValueOf(&server).Elem()))
	}
	if config, ok := v.Interface().(map[string]any); ok { // of a plugin
		return outbound.ReplaceTexts(outbound.ReplaceSecrets(config, func(string) string { return masked }), textfile.WithoutCredentials)
	}
	switch entry := v.Addr().Interface().(type) {
	case *Registry:
		return plainObject(entry.usedFields())
	case *Feed:
		return plainObject(entry.fields())
	}
	switch {
	case v.Type() == reflect.TypeFor[time.Duration]():
		return term.Duration(time.Duration(v.Int()))
	case strictyaml.ReadsText(v.Type()):
		if m, ok := v.Interface().(encoding.TextMarshaler); ok {
			text, err := m.MarshalText()
			if err == nil {
				return string(text)
			}
		}
		return fmt.Sprint(v.Interface())
	case v.Kind() == reflect.String:
		return textfile.WithoutCredentials(v.String())
	case v.Kind() == reflect.Struct:
		return plainObject(strictyaml.Fields(v))
	case v.Kind() == reflect.Slice:
		list := make([]any, v.Len())
		for i := range list {
			list[i] = plain(v.Index(i))
		}
		return list
	case v.Kind() == reflect.Map:
		return plainMap(v)
	}
	if v.Kind() == reflect.Float64 && v.Float() == math.Trunc(v.Float()) {
		return int64(v.Float())
	}
	return v.Interface()
}

func plainObject(fields []strictyaml.Field) yaml.MapSlice {
	keys := make(map[string]bool, len(fields))
	for _, f := range fields {
		keys[f.Key] = true
	}
	out := yaml.MapSlice{}
	for _, f := range fields {
		switch {
		case f.Quiet && f.Value.IsZero():
		case reflect.Indirect(f.Value).Kind() == reflect.Map && slices.Contains(secrets, f.Key):
			out = append(out, yaml.MapItem{Key: f.Key, Value: maskedMap(reflect.Indirect(f.Value))})
		case keys[f.Key+"_file"] && !f.Value.IsZero(): // a value that may also come from a file is a secret
			out = append(out, yaml.MapItem{Key: f.Key, Value: masked})
		case f.Key == "address":
			out = append(out, yaml.MapItem{Key: f.Key, Value: plainAddresses(f.Value)})
		default:
			out = append(out, yaml.MapItem{Key: f.Key, Value: plain(f.Value)})
		}
	}
	return out
}

// plainAddresses converts an address or a list of them, without their logins.
func plainAddresses(v reflect.Value) any {
	switch v.Kind() {
	case reflect.String:
		return textfile.WithoutLogin(v.String())
	case reflect.Slice:
		list := make([]any, v.Len())
		for i := range list {
			list[i] = plainAddresses(v.Index(i))
		}
		return list
	}
	return plain(v)
}

func maskedMap(v reflect.Value) map[string]any {
	out := make(map[string]any, v.Len())
	for _, key := range v.MapKeys() {
		out[key.String()] = masked
	}
	return out
}

// plainMap converts a map.
func plainMap(v reflect.Value) map[string]any {
	out := make(map[string]any, v.Len())
	for it := v.MapRange(); it.Next(); {
		key := it.Key().String()
		element := reflect.New(v.Type().Elem()).Elem()
		element.Set(it.Value())
		out[key] = plain(element)
	}
	return out
}

// secrets are keys whose values are masked although they have no variant with
// _file. Headers may contain credentials.
var secrets = []string{"headers"}
