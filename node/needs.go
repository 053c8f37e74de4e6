package node

import (
	"fmt"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/registry"
)

// Each node runs filters and handlers itself, on unedited records. So one that lacks a plugin would
// show what the others keep from clients. A parent therefore tells its leaves what each registry
// needs, and a leaf refuses requests until its own plugins meet those needs. They are part of the
// inherited configuration, so they hold in an outage, after a restart, and for the leaves below.
//
// This file says when a need is met. handlers.go refuses a mirror, also on a member that differs
// from the others, and needs_filters.go refuses the names that a filter covers.

// A neededPlugin is one without which no node may answer for a registry. Its JSON is on the wire and on disk.
type neededPlugin struct {
	Name     string
	Services []string `json:",omitempty"` // the globs that it must cover; none: the members agree on none

	byPeers bool // the other members demand, or may demand, more of it than this member has
}

// isMetBy reports whether the node's entry of that name, which has these globs, meets the need of a registry.
// Modules and their settings may differ.
func (need *neededPlugin) isMetBy(registries, services []string, in string) bool {
	return registry.MatchAny(registries, in) && coversAll(services, need.Services)
}

// entry returns an entry of `filters` that would meet the need of some registries.
func (need *neededPlugin) entry(registries ...string) string {
	keys := "registries: [" + strings.Join(registries, ", ") + "]"
	if len(need.Services) > 0 {
		keys += fmt.Sprintf(`, services: ["%s"]`, strings.Join(need.Services, `", "`))
	}
	return fmt.Sprintf("{name: %s, plugin: …, %s}", need.Name, keys)
}

func orAll(globs []string) []string {
	if len(globs) == 0 {
		return []string{"*"}
	}
	return globs
}

// unmet returns the first need that a list of handlers does not meet, or nil. The order counts,
// because a handler that answers by itself would get ahead of one that checks the login.
func unmet(needs []neededPlugin, list []web.Named, mirror string) *neededPlugin {
	for i := range needs {
		need := &needs[i]
		at := slices.IndexFunc(list, func(h web.Named) bool { return h.Name == need.Name })
		if at < 0 || !need.isMetBy(list[at].Registries, list[at].Services, mirror) {
			return need
		}
		list = list[at+1:]
	}
	return nil
}

// coversAll reports whether own globs match all that those of wanted match. It may say no for two
// different globs with a wildcard in the middle.
func coversAll(own, wanted []string) bool {
	for _, glob := range wanted {
		covers := func(by string) bool {
			start, open := strings.CutSuffix(by, "*")
			if open && !strings.ContainsAny(start, "*?") {
				return strings.HasPrefix(glob, start)
			}
			return by == glob || !strings.ContainsAny(glob, "*?") && registry.Match(by, glob)
		}
		if len(own) > 0 && !slices.ContainsFunc(own, covers) {
			return false
		}
	}
	return true
}
