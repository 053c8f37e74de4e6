package apitest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Unseen returns everything that is declared but that no exchange has shown.
func (s *Spec) Unseen() (list []string) {
	want := func(id string) {
		if !s.seen[id] {
			list = append(list, id)
		}
	}
	responses := map[string]map[string]any{}
	for _, p := range s.Paths {
		for _, method := range []string{"GET", "POST", "PUT", "DELETE", "PATCH"} {
			op, _ := p.item[strings.ToLower(method)].(map[string]any)
			if op == nil {
				continue
			}
			id := method + " " + p.Template
			want(id)
			params, _ := op["parameters"].([]any)
			for _, node := range params {
				param, _ := s.resolve(node, "")
				want(fmt.Sprintf("%s %s %s", id, param["in"], param["name"]))
			}
			for name := range s.bodyFields(op) {
				want(id + " field " + name)
			}
			for status, node := range op["responses"].(map[string]any) {
				want(id + " " + status)
				response, name := s.resolve(node, id+" "+status)
				responses[name] = response
			}
		}
	}
	for name, response := range responses {
		headers, _ := response["headers"].(map[string]any)
		for h := range headers {
			want(name + " header " + h)
		}
		content, _ := response["content"].(map[string]any)
		for media := range content {
			want(name + " content " + media)
		}
	}
	slices.Sort(list)
	return list
}

// Inputs returns the names of an operation's parameters and of the fields of its
// request body.
func (s *Spec) Inputs(op map[string]any) []string {
	names := slices.Sorted(maps.Keys(s.bodyFields(op)))
	for _, param := range s.Parameters(op) {
		names = append(names, fmt.Sprint(param["name"]))
	}
	return names
}

func (s *Spec) bodyFields(op map[string]any) map[string]any {
	body, _ := op["requestBody"].(map[string]any)
	content, _ := body["content"].(map[string]any)
	form, _ := content["application/json"].(map[string]any)
	if form == nil {
		return nil
	}
	schema, _ := s.resolve(form["schema"], "")
	fields, _ := schema["properties"].(map[string]any)
	return fields
}
