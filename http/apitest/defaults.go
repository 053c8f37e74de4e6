package apitest

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
)

// WithDefaults returns a request as a generated client sends it: with the declared default of each
// query parameter and JSON field that it lacks. The node must answer both requests alike.
func (s *Spec) WithDefaults(method, target, body string) (fullTarget, fullBody string) {
	path, query, _ := strings.Cut(target, "?")
	p := s.Find(path)
	if p == nil {
		return target, body
	}
	op := p.Operation(strings.Replace(method, "HEAD", "GET", 1))
	given, _ := url.ParseQuery(query) // Check reports a malformed query
	for _, param := range s.Parameters(op) {
		name := param["name"].(string)
		if value := s.below(param, "schema")["default"]; value != nil && !given.Has(name) {
			query += "&" + name + "=" + url.QueryEscape(fmt.Sprint(value))
			target = path + "?" + strings.TrimPrefix(query, "&")
		}
	}
	var fields map[string]json.RawMessage
	if json.Unmarshal([]byte(body), &fields) != nil || fields == nil {
		return target, body
	}
	properties := s.below(op, "requestBody", "content", "application/json", "schema", "properties")
	for name := range properties {
		if value := s.below(properties, name)["default"]; value != nil && fields[name] == nil {
			fields[name], _ = json.Marshal(value) // it is a scalar of YAML
			text, _ := json.Marshal(fields)
			body = string(text)
		}
	}
	return target, body
}

// below follows keys and references, and returns nil if one is missing.
func (s *Spec) below(node map[string]any, keys ...string) map[string]any {
	for _, key := range keys {
		node, _ = s.resolve(node[key], "")
	}
	return node
}
