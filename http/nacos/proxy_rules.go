package nacos

import (
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

// checkRules lets a token with rules pass on only the registrations of services that it
// may read. s is the service whose instances the request changes, or nil.
func (c *call) checkRules(s *service) error {
	if !c.Limited() || c.places.Proxy == nil || s != nil && c.mayRegister(*s) {
		return nil
	}
	return refuse(http.StatusForbidden, "token %s has rules, so it may only register instances of the services that it may read", c.ClientToken())
}

func (c *call) mayRegister(s service) bool {
	if s.check() != nil || strings.ContainsFunc(s.GroupName+s.ServiceName, isBlank) {
		return false
	}
	return slices.ContainsFunc(c.places.Registries, func(r Place) bool {
		prefix, ok := r.serves(registry.KindService, s.Namespace, s.GroupName)
		return ok && c.places.proxies(r.Registry) && c.MayRead(registry.Key{Registry: r.Registry, Name: prefix + s.ServiceName})
	})
}

// isBlank reports whether Nacos may trim a character off a name.
func isBlank(r rune) bool { return r <= ' ' || unicode.IsSpace(r) }

// registeredBy returns the service whose instances a request over gRPC changes, or nil.
// It reads the fields by their exact names, as Nacos does. A struct would also take
// servicename, and the rules would judge another name than the one that Nacos gets.
func registeredBy(p *rpc.Payload) *service {
	var body map[string]json.RawMessage
	if !strings.HasSuffix(p.Kind, "InstanceRequest") || json.Unmarshal(p.Body, &body) != nil {
		return nil
	}
	var s service
	for name, into := range map[string]*string{"namespace": &s.Namespace, "groupName": &s.GroupName, "serviceName": &s.ServiceName} {
		if value, has := body[name]; has && json.Unmarshal(value, into) != nil {
			return nil
		}
	}
	return &s
}

// registeredByHTTP is registeredBy for a request over HTTP. It returns nil if Nacos could
// read the parameters in another way than the node.
func registeredByHTTP(f url.Values, path string) *service {
	if !strings.Contains(path, "/ns/instance") {
		return nil
	}
	for name, values := range f {
		// Spring also takes GroupName and !groupName for the field groupName of a form.
		for _, field := range []string{"namespaceId", "groupName", "serviceName"} {
			if strings.EqualFold(strings.TrimLeft(name, "!_"), field) && (name != field || len(values) > 1) {
				return nil
			}
		}
	}
	if strings.Contains(f.Get("serviceName"), groupEnd) && !strings.HasPrefix(path, "/v1/") {
		return nil
	}
	s := serviceOf(f)
	return &s
}
