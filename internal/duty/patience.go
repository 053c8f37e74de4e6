package duty

import "context"

type patientKey struct{}

// Patiently returns a context for asking an owner when the registry is no
// alternative. The question then waits for an owner that is slow to react.
func Patiently(ctx context.Context) context.Context {
	return context.WithValue(ctx, patientKey{}, true)
}

// IsPatient reports whether ctx came from [Patiently].
func IsPatient(ctx context.Context) bool { return ctx.Value(patientKey{}) != nil }
