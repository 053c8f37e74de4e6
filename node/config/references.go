package config

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/registry/tools"
)

// references replaces ${env.NAME} and ${file.PATH} in secrets. It does so while the configuration is
// read, so that fingerprints and reloads compare the secrets themselves. A reference that leads
// nowhere is a mistake, or its text would be the password, which everybody can guess.
//
// A key that names the file of a secret may be one reference as a whole. A variable stays
// in such a key, and [textfile.ReadSecret] reads it in place of the file.
type references struct {
	environ  []string
	dir      string // where relative paths start
	mistakes *strictyaml.Mistakes
	warnings []string
	failed   []string     // the references that lead nowhere
	files    []secretFile // those that the node does not read again by itself
}

// fillsItsHeaders has the types whose adapters replace references at each request.
var fillsItsHeaders = []string{"http", "a2a", "tools"}

var (
	wholeFile     = regexp.MustCompile(`^\$\{file\.([^}]+)\}$`)
	anyReference  = regexp.MustCompile(`\$\{(env|file)\.[^}]*\}`)
	shellVariable = regexp.MustCompile(`\$\{[A-Z_][A-Z0-9_]*\}`)
	bareVariable  = regexp.MustCompile(`(^|[ :])\$[A-Z][A-Z0-9_]*$`) // elsewhere, a $ is likely a part of a password
)

// resolveReferences replaces them in all secrets, and returns warnings.
func (s Source) resolveReferences(m *strictyaml.Mistakes, c *Config) []string {
	r := references{environ: s.Environ, dir: ".", mistakes: m}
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
		r.inFilter(c.filterKey(i)+".config", &c.Filters[i])
	}
	r.inAddresses("parent.proxy", reflect.ValueOf(&c.Parent.Proxy).Elem())
	r.warnOfOthers(c)
	c.secretFiles = r.files
	return r.warnings
}

// unwrapFiles lets ${file.PATH} mean PATH in the keys that name a file anyway.
func (c *Config) unwrapFiles() {
	c.eachInput(func(_, path string) string { return wholeFile.ReplaceAllString(path, "$1") })
}

func isVariable(path string) bool {
	_, ok := textfile.Variable(path)
	return ok
}

// namesSecretFile reports whether a key names a file with a secret, other than a PEM file.
func namesSecretFile(key string) bool {
	return strings.HasSuffix(key, "_file") && key != "oidc.ca_file" || key == "secrets.file"
}

// warnOfOthers names the keys in which a reference is left that nobody will replace.
func (r *references) warnOfOthers(c *Config) {
	look := func(at string, fields []strictyaml.Field, fillsHeaders bool) {
		for _, o := range optionsOf(fields) {
			if !fillsHeaders || !strings.HasSuffix("."+o.key, ".headers") {
				r.warnOf(at+o.path, o)
			}
		}
	}
	for i := range c.Registries {
		look(fmt.Sprintf("registries[%d].", i), c.Registries[i].fields(), slices.Contains(fillsItsHeaders, c.Registries[i].Type))
	}
	for i := range c.Feeds {
		look(fmt.Sprintf("feeds[%d].", i), c.Feeds[i].fields(), false)
	}
	for i := range c.Filters {
		look(c.filterKey(i)+".", strictyaml.Fields(reflect.ValueOf(&c.Filters[i]).Elem()), false)
	}
	look("", slices.DeleteFunc(c.sections(), func(f strictyaml.Field) bool { return f.Key == "filters" }), false)
}

// warnOf quotes nothing of the value, which may be a secret.
func (r *references) warnOf(key string, o option) {
	text := fmt.Sprint(o.value)
	if name, ok := textfile.Variable(text); ok && namesSecretFile(o.key) {
		if value := r.variable(name); filepath.IsAbs(value) && exists(value) {
			r.warnings = append(r.warnings, key+": the variable "+name+" has the path of a file, which is taken for the secret itself; write that path here")
		}
		return
	}
	isLeft := func(found string) bool { return !slices.Contains(r.failed, found) }
	if !slices.ContainsFunc(anyReference.FindAllString(text, -1), isLeft) {
		return
	}
	rule := "work only in secrets"
	switch {
	case namesSecretFile(o.key):
		rule = "work here only as the whole value"
	case o.key == "config":
		rule = "work only in settings that are named like secrets, such as key, api_key or shop_token, or as a whole setting of a filter or handler"
	}
	r.warnings = append(r.warnings, key+": ${env.NAME} and ${file.PATH} "+rule+", so the text is used as it is written")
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
		case *[]tools.Server: // some servers take their key in the URL
			for i := range *value {
				r.inAddresses(fmt.Sprintf("%s[%d].url", key, i), reflect.ValueOf(&(*value)[i].URL).Elem())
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
	before := r.files
	filled := r.fill(key, text.String(), nil)
	if path := wholeFile.FindStringSubmatch(text.String()); path != nil && filled != text.String() && file.IsZero() {
		file.SetString(r.path(path[1]))
		filled, r.files = "", before
	}
	if r.namesFile(filled) {
		r.warnings = append(r.warnings, fmt.Sprintf("%s: the path of a file is sent as it is written; %s_file reads the file", key, key[strings.LastIndexByte(key, '.')+1:]))
	}
	text.SetString(filled)
}

// namesFile reports whether a secret is the path of a file. A plain word is not, because
// a password such as redis may be the name of a file by chance.
func (r *references) namesFile(secret string) bool {
	if !strings.ContainsAny(secret, `./\`) {
		return false
	}
	info, err := os.Stat(r.path(secret))
	return err == nil && info.Mode().IsRegular()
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

// inFilter also replaces a reference that is a whole setting of any other name, because the code of
// a Worker fixes the names of its secrets.
func (r *references) inFilter(key string, f *filter.Options) {
	f.Config = outbound.ReplaceTexts(r.inSettings(key, f.Config), func(text string) string {
		if text == "" || anyReference.FindString(text) != text || slices.Contains(r.failed, text) {
			return text
		}
		secret := r.fill(key, text, nil)
		f.Secrets = append(f.Secrets, secret)
		return secret
	}).(map[string]any)
}

// fill returns a text with its references replaced. escape may be nil.
func (r *references) fill(key, text string, escape func(string) string) string {
	if shellVariable.MatchString(text) {
		r.warnings = append(r.warnings, key+": ${NAME} is sent as it is written; ${env.NAME} stands for a variable")
	} else if bareVariable.MatchString(text) {
		r.warnings = append(r.warnings, key+": $NAME is sent as it is written; ${env.NAME} stands for a variable")
	}
	return outbound.Reference.ReplaceAllStringFunc(text, func(found string) string {
		part := outbound.Reference.FindStringSubmatch(found)
		if part[1] == "" {
			return found
		}
		secret, err := r.read(part[1], part[2])
		if err != nil {
			r.mistakes.Add(key, "%v", err)
			r.failed = append(r.failed, found)
			return found
		}
		if part[1] == "file." {
			r.files = append(r.files, secretFile{key, r.path(part[2]), secret})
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
	if value := r.variable(name); value != "" {
		return outbound.Password(name, value, "").Get()
	}
	return "", errors.New("the environment has no variable " + name)
}

func (r *references) variable(name string) string {
	for _, variable := range slices.Backward(r.environ) {
		if value, ok := strings.CutPrefix(variable, name+"="); ok && value != "" {
			return WithoutCR(value)
		}
	}
	return ""
}

func (r *references) path(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return from(r.dir, name)
}
