package server

import (
	"net/http"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// A member that is not synced may lack a revocation that the cluster has acknowledged. So it uses no kept verdict, and
// asks the upstream for each input. If it gets only its own copy, a handler may answer with that, but not admit by it.

// guardsNeedSync is false on a leaf. The clients of a member can ask another one. A leaf loses its lease and its
// upstream with the same link, so it would lock its site out in the very outage for which it is there.
func (s *setup) guardsNeedSync() bool { return !s.leaf }

// isUnsyncedCopy reports whether an answer may be purged on other nodes, and the upstream has not confirmed it.
func isUnsyncedCopy(a *registry.Answer) bool {
	return a.Stale && a.Details&registry.DetailUnsynced != 0
}

func anyUnsynced(inputs []*input) bool {
	return slices.ContainsFunc(inputs, func(in *input) bool { return in.unsynced })
}

// checkSynced refuses a request that a guard has admitted by an input that may be revoked.
func (c *conn) checkSynced(inputs []*input) error {
	if !c.setup.guardsNeedSync() || !anyUnsynced(inputs) {
		return nil
	}
	return refuse(http.StatusServiceUnavailable, "this node is not synced with its cluster, and no upstream has confirmed what the guard %q has read; ask another node", c.handler.Name)
}
