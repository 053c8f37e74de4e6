package watch

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// Poll runs one poll of a watch, which asks the registry and emits what it answers.
// The registry may have read its answer at any moment of the call, so all that poll
// emits is dated from its start: records, lists and signs of life.
//
// A blocking query is no poll, because its server reads the answer at the end. Its
// date is that of Response.Evidence in package fetch.
func Poll(ctx context.Context, poll func() error) error {
	defer registry.EndRound(ctx)
	registry.Attest(ctx, registry.Evidence{Asked: time.Now()})
	return poll()
}
