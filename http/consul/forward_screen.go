package consul

import (
	"errors"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

// A screen applies the filters to one request that Consul answers.
type screen struct {
	call    face.Call
	u       *Upstream
	level   registry.Screening
	foreign bool // the request is about a part of Consul that the registry of u does not read
}

func (a *api) screenOf(c face.Call, u *Upstream) *screen {
	s := &screen{call: c, u: u, level: c.Screening(u.Registry)}
	if dc := byDatacenter.of(c); dc != "" && dc != a.Datacenters().Of(u.Registry) {
		s.foreign = true
		for _, in := range a.Datacenters().Registries(dc) {
			s.level = max(s.level, c.Screening(in))
		}
	}
	s.foreign = s.foreign || foreignPartition(c) != ""
	return s
}

var (
	// ofInstances begin the paths whose answers may describe instances.
	ofInstances = []string{"/v1/health/", "/v1/catalog/", "/v1/agent/service", "/v1/agent/checks", "/v1/agent/health/", "/v1/query/"}
	// opaque begin those that do so in a form that the node cannot sift.
	opaque = []string{"/v1/internal/", "/v1/snapshot", "/v1/catalog/gateway-services/"}
)

func isRead(req *http.Request) bool {
	return req.Method == http.MethodGet || req.Method == http.MethodHead
}

func reads(req *http.Request, paths []string) bool {
	clean := path.Clean(req.URL.Path)
	return isRead(req) && slices.ContainsFunc(paths, func(begin string) bool { return strings.HasPrefix(clean, begin) })
}

// namesInstances reports whether the answer to a request may describe instances. A
// transaction can read, too.
func namesInstances(req *http.Request) bool {
	return reads(req, ofInstances) && req.URL.Path != "/v1/catalog/datacenters" || req.URL.Path == "/v1/txn"
}

// checkRequest refuses a caller whom a filter refuses altogether, and a read that would get
// past a filter on which the operator relies.
func (s *screen) checkRequest(req *http.Request) error {
	if s.level == registry.ScreensNothing {
		return nil
	}
	unsiftable := reads(req, opaque) || s.foreign && namesInstances(req)
	if s.level >= registry.ScreensInstances && unsiftable {
		return refuse(http.StatusForbidden, "Permission denied: the filters of this node cannot judge this answer; send the request to Consul itself")
	}
	if namesInstances(req) {
		req.Header.Del("Accept-Encoding")
	}
	return s.admit(registry.Key{Registry: s.u.Registry})
}

// checkChanges refuses a write that changes a name which a filter denies.
func (s *screen) checkChanges(changed []registry.Selector) error {
	for _, one := range changed {
		if one == s.u.allServices() && s.level == registry.ScreensNames {
			return refuse(http.StatusInternalServerError, "the node cannot tell which services this changes, so its filters cannot judge it; try again, or send it to Consul itself")
		}
		if err := s.admit(one.Key); err != nil {
			return err
		}
	}
	return nil
}

func (s *screen) admit(key registry.Key) error {
	switch err := s.call.Admit(key); {
	case err == nil:
		return nil
	case registry.Hidden(err):
		return refuse(http.StatusForbidden, "Permission denied")
	case errors.Is(err, registry.ErrDenied):
		return failure(err)
	}
	return failure(registry.ErrFilterFailed) // the error may name a service of which the caller knows nothing
}
