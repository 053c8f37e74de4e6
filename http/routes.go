package http

import (
	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/registry"
)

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
	{"GET", "/v1/services/{name}", auth.ScopeRead, classLookup, (*Server).lookup},
	{"GET", "/v1/registries/{registry}/services/{name}", auth.ScopeRead, classLookup, (*Server).lookup},
	{"GET", "/v1/values/{name}", auth.ScopeRead, classLookup, (*Server).value},
	{"PUT", "/v1/values/{name}", auth.ScopeWrite, classWrite, (*Server).setValue},
	{"DELETE", "/v1/values/{name}", auth.ScopeWrite, classWrite, (*Server).deleteValue},
	{"GET", "/v1/explanations/{name}", auth.ScopeRead, classLookup, (*Server).explain},
	{"GET", "/v1/services", auth.ScopeRead, classList, (*Server).list},
	{"GET", "/v1/registries/{registry}/services", auth.ScopeRead, classList, (*Server).list},
	{"GET", "/v1/tools", auth.ScopeRead, classList, (*Server).tools},
	{"GET", "/v1/tools/search", auth.ScopeRead, classList, (*Server).searchTools},
	{"POST", "/v1/tools/search", auth.ScopeRead, classList, (*Server).searchTools},
	{"GET", "/v1/skills/search", auth.ScopeRead, classList, (*Server).searchSkills},
	{"POST", "/v1/skills/search", auth.ScopeRead, classList, (*Server).searchSkills},
	{"POST", "/v1/lookup", auth.ScopeRead, classBatch, (*Server).batch},
	{"GET", "/v1/watch", auth.ScopeRead, classWatch, (*Server).watch},
	{"POST", "/v1/watch", auth.ScopeRead, classWatch, (*Server).watch},
	{"GET", "/v1/openapi.yaml", auth.ScopeRead, classList, (*Server).openAPI},
	{"GET", "/healthz", "", classHealth, (*Server).healthz},
	{"GET", "/readyz", "", classHealth, (*Server).readyz},
}

// adminRoutes are only on the admin port.
var adminRoutes = []route{
	{"POST", "/v1/invalidate", auth.ScopeInvalidate, classAdmin, (*Server).invalidate},
	{"GET", "/v1/invalidations/{id}", scopeFollow, classAdmin, (*Server).invalidation},
	{"POST", "/v1/refresh", auth.ScopeInvalidate, classAdmin, (*Server).refresh},
	{"GET", "/v1/report", scopeFollow, classAdmin, (*Server).report},
	{"GET", "/v1/service-history", auth.ScopeRead, classAdmin, (*Server).serviceHistory},
	{"POST", "/v1/freeze", auth.ScopeAdmin, classAdmin, (*Server).freeze},
	{"POST", "/v1/unfreeze", auth.ScopeAdmin, classAdmin, (*Server).unfreeze},
	{"POST", "/v1/config/reload", auth.ScopeAdmin, classAdmin, (*Server).reload},
	{"POST", "/v1/cluster/reload", auth.ScopeAdmin, classAdmin, (*Server).reloadCluster},
	{"GET", "/v1/cluster/reload", auth.ScopeAdmin, classAdmin, (*Server).clusterReload},
	{"GET", "/v1/status", auth.ScopeRead, classAdmin, (*Server).status},
	{"GET", "/v1/members", auth.ScopeRead, classAdmin, (*Server).members},
	{"GET", "/v1/fleet", auth.ScopeRead, classAdmin, (*Server).fleet},
	{"POST", "/v1/members/join", auth.ScopeAdmin, classAdmin, (*Server).joinCluster},
	{"POST", "/v1/members/{name}/forget", auth.ScopeAdmin, classAdmin, (*Server).forgetMember},
	{"POST", "/v1/members/{name}/expel", auth.ScopeAdmin, classAdmin, (*Server).expelMember},
	{"GET", "/v1/tokens", auth.ScopeAdmin, classAdmin, (*Server).listTokens},
	{"GET", "/v1/tokens/{name}/status", auth.ScopeAdmin, classAdmin, tokenStep("")},
	{"POST", "/v1/tokens/{name}/rotate", auth.ScopeAdmin, classAdmin, tokenStep(registry.TokenRotate)},
	{"POST", "/v1/tokens/{name}/finish", auth.ScopeAdmin, classAdmin, tokenStep(registry.TokenFinish)},
	{"POST", "/v1/tokens/{name}/revoke", auth.ScopeAdmin, classAdmin, tokenStep(registry.TokenRevoke)},
	{"GET", "/v1/keyring", auth.ScopeAdmin, classAdmin, (*Server).keyring},
	{"POST", "/v1/keyring/install", auth.ScopeAdmin, classAdmin, rotate(registry.KeyringInstall)},
	{"POST", "/v1/keyring/use", auth.ScopeAdmin, classAdmin, rotate(registry.KeyringUse)},
	{"POST", "/v1/keyring/remove", auth.ScopeAdmin, classAdmin, rotate(registry.KeyringRemove)},
	{"GET", "/v1/registries", auth.ScopeRead, classAdmin, (*Server).registries},
	{"GET", "/v1/coverage", auth.ScopeRead, classAdmin, (*Server).coverage},
	{"GET", "/v1/plugins", auth.ScopeRead, classAdmin, (*Server).plugins},
	{"GET", "/v1/plugins/{name}/logs", auth.ScopeAdmin, classAdmin, (*Server).pluginLog},
	{"GET", "/v1/plugins/{name}/fixture", auth.ScopeAdmin, classAdmin, (*Server).pluginFixture},
	{"POST", "/v1/plugins/{name}/reload", auth.ScopeAdmin, classAdmin, (*Server).reloadPlugin},
	{"POST", "/v1/plugins/{name}/upload", auth.ScopeAdmin, classAdmin, (*Server).uploadPlugin},
	{"POST", "/v1/plugins/{name}/deploy", auth.ScopeAdmin, classAdmin, (*Server).deployPlugin},
	{"POST", "/v1/plugins/{name}/rollback", auth.ScopeAdmin, classAdmin, (*Server).rollBackPlugin},
	{"GET", "/v1/plugins/{name}/rollout", auth.ScopeAdmin, classAdmin, (*Server).pluginRollout},
	{"GET", "/v1/plugin-versions", auth.ScopeRead, classAdmin, (*Server).pluginVersions},
	{"GET", "/v1/entries", auth.ScopeRead, classAdmin, (*Server).entries},
	{"GET", "/v1/entries/search", auth.ScopeRead, classAdmin, (*Server).searchEntries},
	{"GET", "/v1/history", auth.ScopeRead, classAdmin, (*Server).history},
	{"GET", "/v1/busiest", auth.ScopeRead, classAdmin, (*Server).busiest},
	{"GET", "/v1/readers", auth.ScopeRead, classAdmin, (*Server).listReaders},
	{"GET", "/", "", classAdmin, (*Server).toDashboard},
	{"GET", "/ui", "", classAdmin, (*Server).toDashboard},
	{"GET", "/ui/", "", classAdmin, (*Server).dashboard},
	{"GET", "/ui/{file}", "", classAdmin, (*Server).dashboard},
	{"GET", "/metrics", auth.ScopeMetrics, classAdmin, (*Server).metrics},
	{"GET", "/debug/pprof/", auth.ScopeAdmin, classAdmin, (*Server).pprofIndex},
	{"GET", "/debug/pprof/{profile}", auth.ScopeAdmin, classAdmin, (*Server).pprof},
}
