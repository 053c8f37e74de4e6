package demo

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

const lookupEvery = 25 * time.Millisecond

// keepBusy sends reads to the first node until ctx ends, so that its dashboard has something to show.
func (t *tour) keepBusy(ctx context.Context) {
	defer t.http.CloseIdleConnections()
	product := ""
	if t.stock != nil {
		product = mirrorURL(t.nodes[0]) + "/product"
	}
	for retry.Sleep(ctx, lookupEvery) == nil {
		popular := rand.IntN(1 + rand.IntN(len(fleetServices)))
		_, _ = t.get(ctx, "/v1/services/"+fleetServices[popular].name) // the dashboard shows failures
		if product != "" {
			_, _ = t.fetch(ctx, product)
		}
	}
}
