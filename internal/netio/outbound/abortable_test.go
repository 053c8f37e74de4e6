package outbound_test

import (
	"context"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

func TestAnAbortableEndsOnlyWithAbort(t *testing.T) {
	type key struct{}
	caller, leave := context.WithCancel(context.WithValue(t.Context(), key{}, "value"))
	plain, parent := outbound.NewAbortable(caller), outbound.NewAbortable(caller)
	child, cancel := context.WithCancel(parent)
	defer cancel()
	leave()
	all := []context.Context{plain, parent, child}
	for i, ctx := range all {
		if ctx.Err() != nil || ctx.Value(key{}) != "value" {
			t.Errorf("context %d has the error %v, and the value %v", i, ctx.Err(), ctx.Value(key{}))
		}
	}
	plain.Abort()
	parent.Abort()
	for i, ctx := range all {
		if ctx.Err() != context.Canceled {
			t.Errorf("context %d has the error %v", i, ctx.Err())
		}
		<-ctx.Done()
	}
}
