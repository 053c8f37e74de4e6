package cache

import (
	"errors"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// A withheld is an error whose text is not for clients. It matches what its cause matches.
type withheld struct {
	registry string
	cause    error
}

func (e *withheld) Error() string {
	return "registry " + e.registry + ": its plugin has given no answer; `edgecache status` says why"
}

func (e *withheld) Unwrap() error { return e.cause }

// forClients returns the failure of a lookup without the words of a plugin, see [Registry.Plugin]. The
// status and the explanation of the entry have those.
func (u *upstream) forClients(err error) error {
	failed, ok := errors.AsType[*registry.UpstreamError](err)
	if !ok || errors.Is(err, registry.ErrRateLimited) {
		return err
	}
	isItsPlugin := func(part *upstream) bool { return part.Plugin && part.Name == failed.Registry }
	if u.Plugin || slices.ContainsFunc(u.parts, isItsPlugin) {
		return &withheld{registry: u.Name, cause: err}
	}
	return err
}
