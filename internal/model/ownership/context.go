package ownership

import (
	"context"
	"time"
)

type patientKey struct{}

// Patiently returns a context for asking an owner when the registry is no
// alternative. The question then waits for an owner that is slow to react.
func Patiently(ctx context.Context) context.Context {
	return context.WithValue(ctx, patientKey{}, true)
}

// IsPatient reports whether ctx came from [Patiently].
func IsPatient(ctx context.Context) bool { return ctx.Value(patientKey{}) != nil }

type leisureKey struct{}

// AtLeisure returns a context for asking an owner while no client of this node waits. The question
// then gives an owner that is slow to react so long.
func AtLeisure(ctx context.Context, d time.Duration) context.Context {
	return context.WithValue(ctx, leisureKey{}, d)
}

// Leisure returns the time that [AtLeisure] has set, or 0.
func Leisure(ctx context.Context) time.Duration {
	d, _ := ctx.Value(leisureKey{}).(time.Duration)
	return d
}

type hedgeKey struct{}

// Hedged returns a context for a question that goes on after its leisure. If the owner has not
// reacted by then, late is called. It must not block.
func Hedged(ctx context.Context, late func()) context.Context {
	return context.WithValue(ctx, hedgeKey{}, late)
}

// Hedge calls the function that [Hedged] has set, and reports whether there is one.
func Hedge(ctx context.Context) bool {
	late, ok := ctx.Value(hedgeKey{}).(func())
	if ok {
		late()
	}
	return ok
}
