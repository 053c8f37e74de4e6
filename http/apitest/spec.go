// Package apitest checks in tests whether requests and their answers are as
// docs/openapi.yaml declares them. [Load] reads the file, and [Spec.Check]
// compares an [Exchange] with it. At the end of a test, [Spec.Unseen] returns
// what the file declares and no exchange has shown.
package apitest

import (
	"bytes"
	"fmt"
	"net/textproto"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
)

// A Spec has the content of docs/openapi.yaml, and remembers which parts of it
// the exchanges have shown. It is not safe for concurrent use.
type Spec struct {
	Root  map[string]any // the whole file
	Paths []Path
	seen  map[string]bool
}

// A Path is one path in a Spec, with its operations.
type Path struct {
	Template string
	match    *regexp.Regexp
	item     map[string]any
}

// An Exchange is a request and its answer. Both bodies must be uncompressed.
type Exchange struct {
	Method, Target string // Target is path and query, still encoded
	RequestHeader  map[string][]string
	RequestBody    []byte
	Status         int
	Header         map[string][]string
	Body           []byte // if the answer is a stream, the part that was read
}

func first(header map[string][]string, name string) string {
	return textproto.MIMEHeader(header).Get(name)
}

// Load reads a Spec from a file, without the paths of faces.
func Load(file string) (*Spec, error) { return LoadFace(file, "") }

// LoadFace reads a Spec from a file, with only the paths of a face. Those have
// its name as x-face.
func LoadFace(file, name string) (*Spec, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	s := &Spec{seen: map[string]bool{}}
	if err := yaml.Unmarshal(text, &s.Root); err != nil {
		return nil, err
	}
	for template, item := range s.Root["paths"].(map[string]any) {
		if of, _ := item.(map[string]any)["x-face"].(string); of != name {
			continue
		}
		pattern := regexp.QuoteMeta(template)
		pattern = regexp.MustCompile(`\\\{\w+\\\}$`).ReplaceAllString(pattern, `(.+)`)
		pattern = regexp.MustCompile(`\\\{\w+\\\}`).ReplaceAllString(pattern, `([^/]+)`)
		s.Paths = append(s.Paths, Path{template, regexp.MustCompile("^" + pattern + "$"), item.(map[string]any)})
	}
	// If a path matches several templates, the one with the most literal text
	// counts, so it comes first.
	slices.SortFunc(s.Paths, func(a, b Path) int {
		literal := func(p Path) int { return len(regexp.MustCompile(`\{\w+\}`).ReplaceAllString(p.Template, "")) }
		return literal(b) - literal(a)
	})
	return s, nil
}

// resolve follows the references ($ref) of a node. It returns the object at
// their end, and as name the last reference, or fallback if there was none.
func (s *Spec) resolve(node any, fallback string) (m map[string]any, name string) {
	m, _ = node.(map[string]any)
	name = fallback
	for m["$ref"] != nil {
		name = m["$ref"].(string)
		var at any = s.Root
		for part := range strings.SplitSeq(strings.TrimPrefix(name, "#/"), "/") {
			at = at.(map[string]any)[part]
		}
		m, _ = at.(map[string]any)
		if m == nil {
			panic("no such reference: " + name)
		}
	}
	return m, name
}

// Find returns the Path whose template matches an escaped path, or nil.
func (s *Spec) Find(path string) *Path {
	for i := range s.Paths {
		if s.Paths[i].match.MatchString(path) {
			return &s.Paths[i]
		}
	}
	return nil
}

// AdminOnly reports whether only the admin port serves the path.
func (p *Path) AdminOnly() bool { return p.item["servers"] != nil }

// Methods returns the methods that are declared for the path. If GET is among
// them, so is HEAD.
func (p *Path) Methods() []string {
	var list []string
	for _, m := range []string{"GET", "POST", "PUT", "DELETE", "PATCH"} {
		if p.item[strings.ToLower(m)] == nil {
			continue
		}
		list = append(list, m)
		if m == "GET" {
			list = append(list, "HEAD")
		}
	}
	return list
}

// plainHeaders are headers that any HTTP answer may have, so that the file does
// not declare them.
var plainHeaders = []string{"Date", "Content-Length", "Content-Type", "Connection", "Transfer-Encoding"}

// plainRequestHeaders need no declaration either. Any HTTP request may have
// them, or the fakes in the tests read them.
var plainRequestHeaders = []string{"Authorization", "Content-Type", "X-Case"}

// Operation returns the declaration of a method of this path, or nil.
func (p *Path) Operation(method string) map[string]any {
	op, _ := p.item[strings.ToLower(method)].(map[string]any)
	return op
}

// Parameters returns the declared parameters of an operation.
func (s *Spec) Parameters(op map[string]any) (all []map[string]any) {
	list, _ := op["parameters"].([]any)
	for _, node := range list {
		param, _ := s.resolve(node, "")
		all = append(all, param)
	}
	return all
}

// Allows reports whether a client with these scopes may use an operation.
func (s *Spec) Allows(op map[string]any, scopes ...string) bool {
	security, ok := op["security"].([]any)
	if !ok {
		security = s.Root["security"].([]any)
	}
	if len(security) == 0 || slices.Contains(scopes, "admin") {
		return true
	}
	for _, one := range security {
		listed, _ := one.(map[string]any)["token"].([]any)
		for _, scope := range listed {
			if slices.Contains(scopes, scope.(string)) {
				return true
			}
		}
	}
	return false
}

// Check returns everything in an exchange that is not as declared, and
// remembers which declarations the exchange has shown. It checks HEAD like GET.
func (s *Spec) Check(x Exchange) (errs []error) {
	target, err := url.ParseRequestURI(x.Target)
	if err != nil {
		return []error{err}
	}
	p := s.Find(target.EscapedPath())
	if p == nil {
		return []error{fmt.Errorf("path %s is not declared", x.Target)}
	}
	if x.Status == 405 && p.Operation(x.Method) == nil {
		return nil
	}
	method := strings.Replace(x.Method, "HEAD", "GET", 1)
	op, id := p.Operation(method), method+" "+p.Template
	if op == nil {
		return []error{fmt.Errorf("%s is not declared", id)}
	}
	s.seen[id] = true
	if x.Status < 400 {
		errs = append(errs, s.checkParameters(id, op, target, x.RequestHeader)...)
		errs = append(errs, s.checkRequestBody(id, op, x.RequestBody)...)
	}
	status := fmt.Sprint(x.Status)
	node, ok := op["responses"].(map[string]any)[status]
	if !ok {
		return append(errs, fmt.Errorf("%s: status %s is not declared", id, status))
	}
	s.seen[id+" "+status] = true
	response, name := s.resolve(node, id+" "+status)
	raw := target.Query().Get("view") == "document"
	for _, err := range append(s.checkHeaders(name, response, x.Header), s.checkBody(name, response, x, raw)...) {
		errs = append(errs, fmt.Errorf("%s %s: %w", id, status, err))
	}
	return errs
}

func (s *Spec) checkParameters(id string, op map[string]any, target *url.URL, header map[string][]string) (errs []error) {
	declared := map[string]bool{}
	query, err := url.ParseQuery(target.RawQuery)
	if err != nil {
		return []error{err}
	}
	for _, param := range s.Parameters(op) {
		name, in := param["name"].(string), param["in"].(string)
		declared[in+" "+name] = true
		declared[in+" "+textproto.CanonicalMIMEHeaderKey(name)] = true
		sent := in == "path" || in == "query" && query.Has(name) || in == "header" && first(header, name) != ""
		if sent {
			s.seen[id+" "+in+" "+name] = true
		}
		if enum, ok := param["schema"].(map[string]any)["enum"].([]any); ok && sent && in == "query" {
			for _, v := range query[name] {
				if !slices.ContainsFunc(enum, func(e any) bool { return fmt.Sprint(e) == v }) {
					errs = append(errs, fmt.Errorf("%s: %s=%s was taken, but is not in its enum", id, name, v))
				}
			}
		}
	}
	for name := range header {
		if !declared["header "+name] && !slices.Contains(plainRequestHeaders, name) {
			errs = append(errs, fmt.Errorf("%s: a row shows the header %s, which is not declared", id, name))
		}
	}
	for name := range query {
		if !declared["query "+name] {
			errs = append(errs, fmt.Errorf("%s: parameter %s was taken, but is not declared", id, name))
		}
	}
	return errs
}

func (s *Spec) checkRequestBody(id string, op map[string]any, body []byte) (errs []error) {
	if len(bytes.TrimSpace(body)) == 0 {
		return nil
	}
	content, _ := s.resolve(op["requestBody"], "")
	if content == nil {
		return []error{fmt.Errorf("%s: a body was taken, but none is declared", id)}
	}
	form, isJSON := content["content"].(map[string]any)["application/json"].(map[string]any)
	if !isJSON {
		return nil // any bytes will do
	}
	errs = s.Validate(id+" request", form["schema"], DecodeJSON(body))
	fields, _ := DecodeJSON(body).(map[string]any)
	for name := range fields {
		s.seen[id+" field "+name] = true
	}
	return errs
}

func (s *Spec) checkHeaders(name string, response map[string]any, header map[string][]string) (errs []error) {
	declared, _ := response["headers"].(map[string]any)
	for sent := range header {
		if slices.Contains(plainHeaders, sent) {
			continue
		}
		found := false
		for d := range declared {
			if strings.EqualFold(d, sent) {
				s.seen[name+" header "+d] = true
				found = true
			}
		}
		if !found {
			errs = append(errs, fmt.Errorf("header %s is not declared", sent))
		}
	}
	for d, node := range declared {
		if h, _ := s.resolve(node, ""); h["required"] == true && first(header, d) == "" {
			errs = append(errs, fmt.Errorf("header %s is missing", d))
		}
	}
	return errs
}

func (s *Spec) checkBody(name string, response map[string]any, x Exchange, raw bool) (errs []error) {
	content, _ := response["content"].(map[string]any)
	if content == nil {
		if len(x.Body) > 0 {
			errs = append(errs, fmt.Errorf("a body of %d bytes, but none is declared", len(x.Body)))
		}
		return errs
	}
	media, _, _ := strings.Cut(first(x.Header, "Content-Type"), ";")
	node, ok := content[media]
	if x.Status == 200 && raw {
		ok = false // the registry decides about the media type of a document
	}
	if !ok {
		if node, ok = content["*/*"]; !ok {
			return []error{fmt.Errorf("media type %q is not declared", media)}
		}
		media = "*/*"
	}
	s.seen[name+" content "+media] = true
	if x.Method == "HEAD" || !strings.HasSuffix(media, "json") {
		return nil
	}
	return s.Validate(media, node.(map[string]any)["schema"], DecodeJSON(x.Body))
}
