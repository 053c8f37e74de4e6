package cache

import (
	"net/http"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

// A registry's refusal is an outage, so the node serves the old record. But a former login may have had wider rights
// than the present one, and its records would then be served for as long as stale_if_error allows. So a refusal ends such
// a record, once the registry has answered the present login with another record. A mistyped token never gets that far.

// endIfRefused takes the error of a call, which may be nil. The invalidation also reaches the disk, the leaves,
// and the members whose copies would bring the record back.
func (m *recordMode) endIfRefused(u *upstream, key registry.Key, err *registry.UpstreamError) {
	refused := err != nil && fault.CauseOf(err) == fault.Credential
	if !refused || m.invalidate == nil || u.mayBeMistyped(key.Name, err) || !m.isOfFormerLogin(u, key) {
		return
	}
	inv := &registry.Invalidation{By: "a refusal of the node's new login", Mode: registry.ModeHard, Selectors: []registry.Selector{{Key: key}}}
	if _, err := m.invalidate(u.ctx, inv); err != nil {
		m.opts.Logger.Warn("a record that the registry refuses to the node's new login may return after a restart", "registry", u.Name, "err", err)
	}
}

// mayBeMistyped reports whether the server of a name does not know a login that is only for this name.
// The answers for other names say nothing about such a login.
func (u *upstream) mayBeMistyped(name string, err *registry.UpstreamError) bool {
	s, ok := u.Source.(interface{ HasOwnLogin(name string) bool })
	return ok && err.Status == http.StatusUnauthorized && s.HasOwnLogin(u.upstreamName(name))
}

// isOfFormerLogin reports whether a login that works has replaced the one that has last confirmed the record of a key.
// Only a record from the registry shows that a login works: a watch also gives signs of life with an error, or from the adapter's copy.
func (m *recordMode) isOfFormerLogin(u *upstream, key registry.Key) bool {
	now := m.now()
	confirmed, state := u.health.Report(now).Confirmed, u.health.Status(now).State
	m.order.Lock()
	defer m.order.Unlock()
	loginWorks := confirmed >= max(u.loginSince, 0) && state < health.Down
	held := m.mem.peek(key)
	if !loginWorks || held.record() == nil || m.retiredLocked(u) {
		return false
	}
	return held.confirmedAt() < u.loginSince && m.modeOfLocked(held) < registry.ModeHard
}
