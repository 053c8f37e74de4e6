package http

import "github.com/edgecache/edgecache/registry"

// A handler answers a call. If it returns an error, the client gets the problem
// for that.
type handler func(s *Server, c *call) error

// A route is one row in the table of a port. In its pattern, {x} stands for one
// segment of the path, or at the end for the whole rest, including slashes.
type route struct {
	method  string // a GET route also answers HEAD; "": all, but only for paths that no other route has
	pattern string
	scope   string // the token must have one of these scopes, which are separated by spaces; "": no token is needed
	class   class  // under which the request is counted
	handle  handler
}

// nativeRoutes are on both ports.
var nativeRoutes = []route{
	{"GET", "/v1/services/{name}", scopeRead, classLookup, (*Server).lookup},
	{"GET", "/v1/registries/{registry}/services/{name}", scopeRead, classLookup, (*Server).lookup},
	{"GET", "/v1/values/{name}", scopeRead, classLookup, (*Server).value},
	{"PUT", "/v1/values/{name}", scopeWrite, classWrite, (*Server).setValue},
	{"DELETE", "/v1/values/{name}", scopeWrite, classWrite, (*Server).deleteValue},
	{"GET", "/v1/explanations/{name}", scopeRead, classLookup, (*Server).explain},
	{"GET", "/v1/services", scopeRead, classList, (*Server).list},
	{"GET", "/v1/registries/{registry}/services", scopeRead, classList, (*Server).list},
	{"GET", "/v1/tools", scopeRead, classList, (*Server).tools},
	{"GET", "/v1/tools/search", scopeRead, classList, (*Server).searchTools},
	{"POST", "/v1/tools/search", scopeRead, classList, (*Server).searchTools},
	{"GET", "/v1/skills/search", scopeRead, classList, (*Server).searchSkills},
	{"POST", "/v1/skills/search", scopeRead, classList, (*Server).searchSkills},
	{"POST", "/v1/lookup", scopeRead, classBatch, (*Server).batch},
	{"GET", "/v1/watch", scopeRead, classWatch, (*Server).watch},
	{"POST", "/v1/watch", scopeRead, classWatch, (*Server).watch},
	{"GET", "/healthz", "", classHealth, (*Server).healthz},
	{"GET", "/readyz", "", classHealth, (*Server).readyz},
}

// adminRoutes are only on the admin port.
var adminRoutes = []route{
	{"POST", "/v1/invalidate", scopeInvalidate, classAdmin, (*Server).invalidate},
	{"GET", "/v1/invalidations/{id}", scopeFollow, classAdmin, (*Server).invalidation},
	{"POST", "/v1/refresh", scopeInvalidate, classAdmin, (*Server).refresh},
	{"GET", "/v1/report", scopeFollow, classAdmin, (*Server).report},
	{"POST", "/v1/config/reload", scopeAdmin, classAdmin, (*Server).reload},
	{"GET", "/v1/status", scopeRead, classAdmin, (*Server).status},
	{"GET", "/v1/members", scopeRead, classAdmin, (*Server).members},
	{"GET", "/v1/fleet", scopeRead, classAdmin, (*Server).fleet},
	{"POST", "/v1/members/{name}/forget", scopeAdmin, classAdmin, (*Server).forgetMember},
	{"POST", "/v1/members/{name}/expel", scopeAdmin, classAdmin, (*Server).expelMember},
	{"GET", "/v1/tokens", scopeAdmin, classAdmin, (*Server).listTokens},
	{"GET", "/v1/keyring", scopeAdmin, classAdmin, (*Server).keyring},
	{"POST", "/v1/keyring/install", scopeAdmin, classAdmin, rotate(registry.KeyringInstall)},
	{"POST", "/v1/keyring/use", scopeAdmin, classAdmin, rotate(registry.KeyringUse)},
	{"POST", "/v1/keyring/remove", scopeAdmin, classAdmin, rotate(registry.KeyringRemove)},
	{"GET", "/v1/registries", scopeRead, classAdmin, (*Server).registries},
	{"GET", "/v1/plugins", scopeRead, classAdmin, (*Server).plugins},
	{"GET", "/v1/plugins/{name}/logs", scopeAdmin, classAdmin, (*Server).pluginLog},
	{"GET", "/v1/plugins/{name}/fixture", scopeAdmin, classAdmin, (*Server).pluginFixture},
	{"POST", "/v1/plugins/{name}/reload", scopeAdmin, classAdmin, (*Server).reloadPlugin},
	{"POST", "/v1/plugins/{name}/upload", scopeAdmin, classAdmin, (*Server).uploadPlugin},
	{"POST", "/v1/plugins/{name}/deploy", scopeAdmin, classAdmin, (*Server).deployPlugin},
	{"POST", "/v1/plugins/{name}/rollback", scopeAdmin, classAdmin, (*Server).rollBackPlugin},
	{"GET", "/v1/plugins/{name}/rollout", scopeAdmin, classAdmin, (*Server).pluginRollout},
	{"GET", "/v1/plugin-versions", scopeRead, classAdmin, (*Server).pluginVersions},
	{"GET", "/v1/entries", scopeRead, classAdmin, (*Server).entries},
	{"GET", "/v1/entries/search", scopeRead, classAdmin, (*Server).searchEntries},
	{"GET", "/v1/history", scopeRead, classAdmin, (*Server).history},
	{"GET", "/v1/readers", scopeRead, classAdmin, (*Server).listReaders},
	{"GET", "/", "", classAdmin, (*Server).toDashboard},
	{"GET", "/ui", "", classAdmin, (*Server).toDashboard},
	{"GET", "/ui/", "", classAdmin, (*Server).dashboard},
	{"GET", "/ui/{file}", "", classAdmin, (*Server).dashboard},
	{"GET", "/metrics", scopeMetrics, classAdmin, (*Server).metrics},
	{"GET", "/debug/pprof/", scopeAdmin, classAdmin, (*Server).pprofIndex},
	{"GET", "/debug/pprof/{profile}", scopeAdmin, classAdmin, (*Server).pprof},
}
