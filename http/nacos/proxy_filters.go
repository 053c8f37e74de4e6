package nacos

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// checkFilters refuses a request for Nacos if a filter denies the caller, or the name that
// the request changes.
func (c *call) checkFilters(of subject) error {
	if c.places.Proxy == nil {
		return nil
	}
	for _, key := range append([]registry.Key{{Registry: c.places.Proxied}}, c.keysOf(of)...) {
		if err := c.Admit(c.ctx, key); errors.Is(err, registry.ErrDenied) {
			return refuse(http.StatusForbidden, "a filter does not allow this request")
		} else if err != nil {
			return err
		}
	}
	return nil
}

// checkRegistration is checkFilters for a request that changes instances. s is nil if Nacos
// could take it for another service than the node does.
func (c *call) checkRegistration(s *service) error {
	if s != nil && s.check() == nil && !strings.ContainsFunc(s.GroupName+s.ServiceName, isBlank) {
		return c.checkFilters(s.subject())
	}
	denies := func(in string) bool { return c.Screening(in) == registry.ScreensNames }
	if c.places.Proxy != nil && slices.ContainsFunc(c.places.Proxy.Registries, denies) {
		return refuse(http.StatusForbidden, "filters judge registrations, so one plain serviceName and groupName are expected")
	}
	return nil
}
