package nacos

import (
	"errors"
	"net/http"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// An unservedError is the refusal of a read that Nacos could answer.
type unservedError struct{ error }

func (e unservedError) Unwrap() error { return e.error }

func unserved(format string, args ...any) error {
	return unservedError{refuse(http.StatusBadRequest, format, args...)}
}

// leavesToNacos reports whether Nacos gets a read for which the node has only this error.
func (c *call) leavesToNacos(err error) bool {
	_, ok := errors.AsType[unservedError](err)
	return ok && c.seesAll()
}

// seesAll reports whether Nacos's own answers would take the caller past no rule and no filter.
func (c *call) seesAll() bool {
	u := c.server.places.Load().Proxy
	screened := func(in string) bool { return c.Screening(in) > registry.ScreensLoosely || c.Rewrites(in) }
	return u != nil && !c.Limited() && !slices.ContainsFunc(u.Registries, screened)
}

// checkUpdate refuses to replace a version of an MCP server of which the node serves only a part.
// Routers send back what they have read, and Nacos would lose the rest.
func (c *call) checkUpdate(w *write) error {
	if w.name == "" || w.version == "" {
		return refuse(http.StatusBadRequest, "a serverSpecification with a name and a version expected")
	}
	for _, key := range c.keysOf(w.subject) {
		if slices.Contains(c.places.Proxy.Sharing, key.Registry) {
			continue
		}
		rec, err := c.Unfiltered(c.ctx, key)
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return err
		}
		if rec != nil && versionIndex(rec, w.version) >= 0 {
			return refuse(http.StatusForbidden, "the node serves only a part of this version, so Nacos could lose the rest; "+
				"publish a new version, set share_secrets for the registry %s, or send this to Nacos itself", key.Registry)
		}
	}
	return nil
}
