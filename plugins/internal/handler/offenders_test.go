package handler_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

func TestOnlyTheRequestThatHasBrokenInstancesMustPause(t *testing.T) {
	bubble(t, "waits", 0, func(t *testing.T, s *site) {
		const proxy, other = "192.0.2.1", "192.0.2.2"
		const well, answered, trapped, refused = "i5|r200", "-1", "error: trap", "error: refused"
		for _, step := range [][4]string{
			{proxy, "/a", "T", trapped}, {proxy, "/a", "T", trapped}, {proxy, "/a", "T", refused},
			{proxy, "/a", well, answered}, {other, "/a", "T", trapped},
			{proxy, "/b", "T", trapped}, {proxy, "/c", "T", trapped}, {proxy, "/d", "T", trapped}, {proxy, "/e", "T", trapped},
			{proxy, "/new", well, answered}, {proxy, "/a", "T", refused},
		} {
			s.visit(step[2]).from(step[0], step[1]).expect(step[3])
		}
		_ = retry.Sleep(t.Context(), time.Minute)
		s.visit("T").from(proxy, "/a").expect(trapped)
	})
}

func TestARequestThatNeedsMuchMemoryAndSucceedsIsNoOffence(t *testing.T) {
	bubble(t, "waits", 0, func(_ *testing.T, s *site) {
		for range 4 {
			s.visit("G1000|i5|r200").from("192.0.2.1", "/large").expect("-1")
		}
	})
}
