package watch

import "context"

type useKey struct{}

// WithUse returns the context for the watch or the lookup of one name. inUse reports whether
// clients ask for that name itself, and not only for lists that have it.
func WithUse(ctx context.Context, inUse func() bool) context.Context {
	return context.WithValue(ctx, useKey{}, inUse)
}

// InUse reports whether clients ask for the name of a watch or a lookup. A source
// whose calls must take turns lets these go first.
func InUse(ctx context.Context) bool {
	inUse, ok := ctx.Value(useKey{}).(func() bool)
	return ok && inUse()
}

type recheckKey struct{}

// Recheck returns the context for a lookup that only checks an empty answer once more.
func Recheck(ctx context.Context) context.Context { return context.WithValue(ctx, recheckKey{}, true) }

// IsRecheck reports whether ctx came from [Recheck]. A download for another name may then repeat the
// absence, so that many deletions cost no more downloads than one.
func IsRecheck(ctx context.Context) bool { return ctx.Value(recheckKey{}) != nil }

type tryKey struct{}

// Try returns the context for the one call in each second with which clients look for the end of an outage.
func Try(ctx context.Context) context.Context { return context.WithValue(ctx, tryKey{}, true) }

// IsTry reports whether ctx came from [Try]. A source with a back-off of its own makes one request
// despite that, unless the registry has refused the last one.
func IsTry(ctx context.Context) bool { return ctx.Value(tryKey{}) != nil }
