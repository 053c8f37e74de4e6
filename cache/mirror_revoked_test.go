package cache_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/model/ask"
)

func TestALeafTellsOfARefusedCredentialOnceItsParentIsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := mirrorOf(newOrigin(time.Hour))
		leaf, link := leafOf(t, open(t, nil, r))
		time.Sleep(time.Second)
		link.cutOff.Store(true)
		leaf.Revoke(r.Name, "a-credential")
		time.Sleep(time.Minute)

		var told atomic.Int64
		link.onTheWay.Store(new(func(*ask.Answer) { told.Add(1) }))
		link.cutOff.Store(false)
		time.Sleep(time.Minute)
		if got := told.Load(); got != 1 {
			t.Errorf("the parent got %d messages, want 1", got)
		}
	})
}
