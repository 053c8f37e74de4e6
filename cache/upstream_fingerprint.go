package cache

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// digests identify a registry's configuration. The configuration may hold
// credentials, so it is never stored or sent itself.
type digests struct {
	// shape covers everything that decides which record a name gets. The
	// registry cannot confirm an entry that was fetched under another shape.
	shape string
	// formerShape is what an earlier version has stored in place of shape. Mostly they are equal.
	formerShape string
	// fingerprint also covers what may differ between nodes of the same shape.
	// Only nodes with the same fingerprint work for each other.
	fingerprint string
	// released is what 08b8249 has in place of both. It lacks `ask` and other
	// options, so it does not prove that two records have the same shape.
	released string
}

func digestsOf(r *Registry) digests {
	ask := r.Ask
	if ask == "" {
		ask = nameVariable
	}
	names := strings.Join(r.Services, "\n")
	if names == "" {
		names = "*"
	}
	shapeWith := func(options string) string { return digest(r.Type, r.Identity, string(r.Kind), ask, options) }
	d := digests{shape: shapeWith(r.Shape), formerShape: shapeWith(cmp.Or(r.FormerShape, r.Shape)), released: digest(r.Type, r.Identity)}
	d.fingerprint = digest(d.shape, names, r.Scope)
	return d
}

// hasShape reports whether what the disk has under a shape is of this configuration.
func (d *digests) hasShape(stored string) bool { return stored == d.shape || stored == d.formerShape }

func digest(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:16])
}

// private reports whether the source is data on this node's machine, such as a
// file, or depends on such data. Other nodes have their own under the same
// configuration, so each node reads and watches it itself, and nodes exchange no
// copies of it.
func (u *upstream) private() bool { return u.Private || u.can.Local && !u.can.Replica }

// reshaped reports whether an entry was fetched before the registry got its
// present shape, and the change concerns it. The entry may be served as stale, but nothing can confirm it.
func (u *upstream) reshaped(e *entry) bool {
	return e.asOf < u.identitySince && (u.keeper == nil || e.rec == nil || !u.keeper.Keeps(e.rec))
}
