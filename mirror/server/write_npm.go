package server

import (
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// scopeSpellings turn npm's @scope%2fname into what other clients and the links of registries have.
var scopeSpellings = []*strings.Replacer{
	strings.NewReplacer("%2F", "%2f"), strings.NewReplacer("%2f", "%2F"),
	strings.NewReplacer("%2f", "/", "%2F", "/"), strings.NewReplacer("%2f", "%2F", "@", "%40"),
}

// changedByNPM returns the content that a write of npm changes. Only its publish goes to the URL that
// clients read. An unpublish adds a revision to that URL, and a tag has a path of its own.
func (c *conn) changedByNPM(target string) (changed []registry.Selector) {
	path, _, _ := strings.Cut(target, "?")
	resource, _, revises := strings.Cut(path, "/-rev/")
	root, rest, _ := strings.Cut(path, "/-/package/")
	name, _, tags := strings.Cut(rest, "/dist-tags")
	if tags {
		resource = root + "/" + name
	}
	if !revises && !tags || len(c.setup.Contents) == 0 {
		return nil
	}
	add := func(s registry.Selector, err error) {
		if err == nil && !coversNothing(s) && !slices.Contains(changed, s) {
			changed = append(changed, s)
		}
	}
	removesAll := revises && c.request.method == http.MethodDelete && !mirror.IsPackage(resource)
	for _, spelling := range scopeSpellings {
		add(mirror.URLSelector(c.server.name, spelling.Replace(resource)))
		if removesAll {
			add(mirror.PrefixSelector(c.server.name, spelling.Replace(resource)+"/-/"))
		}
	}
	return changed
}
