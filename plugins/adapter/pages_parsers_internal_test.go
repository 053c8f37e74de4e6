package adapter

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestLookupsThatParseAllNamesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &pages{parsers: make(chan struct{}, mostParsers)}
		waitOf := func(ctx context.Context) time.Duration {
			began := time.Now()
			p.awaitParser(ctx)
			return time.Since(began)
		}
		for range 2 * mostParsers {
			if waited := waitOf(t.Context()); waited != 0 {
				t.Fatalf("a lookup of a single name has waited %s", waited)
			}
		}
		p.forAll.Store(true)
		var done func()
		for range mostParsers {
			done = p.awaitParser(t.Context())
		}
		time.AfterFunc(parserPatience/10, done)
		next, late := waitOf(t.Context()), waitOf(t.Context())
		ctx, cancel := context.WithTimeout(t.Context(), parserPatience)
		defer cancel()
		if hurried := waitOf(ctx); next != parserPatience/10 || late != parserPatience || hurried != parserPatience/4 {
			t.Errorf("lookups have waited %s for a turn, and %s and %s for none", next, late, hurried)
		}
	})
}
