package handler_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/handler"
)

// crowd makes n requests, and returns when they all wait. The function that it returns lets them end.
func (s *site) crowd(n int, commands, want string) (end func()) {
	var all sync.WaitGroup
	for range n {
		all.Go(func() { s.visit(commands).expect(want) })
		synctest.Wait()
	}
	return func() {
		synctest.Wait()
		close(s.gate)
		all.Wait()
	}
}

func bubble(t *testing.T, module string, pool int, test func(*testing.T, *site)) {
	synctest.Test(t, func(t *testing.T) { test(t, openSite(t, module, handler.Options{Pool: pool})) })
}

func TestWaitingHoldsNoInstance(t *testing.T) {
	bubble(t, "waits", 0, func(t *testing.T, s *site) {
		defer s.crowd(100, "aGET /slow|t2|r200", "2 200")()
		if _, waiting := s.counts(); waiting != 100 || s.status().Instances > 2 {
			t.Errorf("%d wait in %d instances", waiting, s.status().Instances)
		}
	})
}

func TestACallWakesAnother(t *testing.T) {
	bubble(t, "waits", 1, func(_ *testing.T, s *site) {
		defer s.crowd(1, "aGET /slow|n|t9|r200", "2 -10")()
		s.visit("u1|u7|r200").expect("0 -10")
		synctest.Wait()
		s.visit("#|r200").expect("1")
	})
}

func TestAFullPoolIsBusy(t *testing.T) {
	bubble(t, "blocks", 3, func(t *testing.T, s *site) {
		defer s.crowd(3, "sGET /slow|t2|r200", "2 200")()
		if _, err := s.Handle(t.Context(), s.visit("r200")); !errors.Is(err, web.ErrBusy) {
			t.Error(err)
		}
	})
}

func TestRequestsUnderWayOutlastClose(t *testing.T) {
	bubble(t, "waits", 0, func(t *testing.T, s *site) {
		defer s.crowd(1, "aGET /slow|t2|r200", "2 200")()
		s.Close()
		if _, err := s.Handle(t.Context(), s.visit("r200")); !errors.Is(err, web.ErrOver) || !errors.Is(err, guest.ErrOver) {
			t.Error(err)
		}
	})
}

func TestAClientThatLeavesLeavesNothing(t *testing.T) {
	for commands, module := range map[string]string{"aGET /slow|t2": "waits", "sGET /stalls|l2": "waits", "w99999": "waits", "sGET /slow": "blocks", "sGET /stalls|b2": "blocks"} {
		bubble(t, module, 1, func(t *testing.T, s *site) {
			ctx, leave := context.WithCancel(t.Context())
			time.AfterFunc(time.Second, leave)
			got := s.visit(commands + strings.Repeat("|t2", 20) + "|Fgone").run(ctx)
			_, waiting := s.counts()
			if status := s.status(); got != "error: context canceled" || waiting+len(status.Failures) > 0 || status.Instances != 1 {
				t.Errorf("%s: %s; %d fetches wait; %+v", commands, got, waiting, status)
			}
			s.visit("#|r200").expect("1")
		})
	}
}

func TestACallThatWaitsForEverFailsAtItsDeadline(t *testing.T) {
	bubble(t, "waits", 1, func(t *testing.T, s *site) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if got := s.visit("w999999").run(ctx); !strings.Contains(got, "still waiting") || s.status().Failures["deadline"] != 1 {
			t.Error(got, s.status().Failures)
		}
	})
}

func TestALoopEndsAfterASecondOfWork(t *testing.T) {
	for _, commands := range []string{"L", "S"} {
		t.Run(commands, func(t *testing.T) {
			t.Parallel()
			s := openSite(t, "waits", handler.Options{})
			s.visit(commands).expect("it has not ended after 1s of work")
		})
	}
}

func TestOthersGetTheirAnswersWithoutARepeatedFetch(t *testing.T) {
	bubble(t, "waits", 1, func(t *testing.T, s *site) {
		end := s.crowd(20, "aPOST /order|t2|l2|b2|aGET /slow|t3|r200", "2 200 9 of /order 3 200")
		s.visit("T").expect("error: trap")
		end()
		if fetched, _ := s.counts(); fetched != 40 || s.status().Running.Failed != 1 {
			t.Errorf("%d fetches; %+v", fetched, s.status())
		}
	})
}

func TestARequestThatIsLostTwiceRunsAlone(t *testing.T) {
	bubble(t, "waits", 0, func(_ *testing.T, s *site) {
		defer s.crowd(1, "aGET /slow|t2|r200", "2 200")()
		for range 5 {
			s.visit("T").expect("error: trap")
			synctest.Wait()
		}
	})
}

func TestARequestLeavesAnInstanceThatAnotherBlocks(t *testing.T) {
	bubble(t, "waits", 0, func(_ *testing.T, s *site) {
		var first sync.WaitGroup
		first.Go(func() { s.visit("w1000|i5|r200").expect("-1") })
		synctest.Wait()
		defer s.crowd(1, "sGET /slow|t2|r200", "2 200")()
		first.Wait()
	})
}

func TestAWriteThatDiffersIsNotMade(t *testing.T) {
	bubble(t, "waits", 1, func(t *testing.T, s *site) {
		end := s.crowd(1, "pPOST /slow|t2|r200", "no write is repeated")
		s.visit("T").expect("error: trap")
		end()
		if fetched, _ := s.counts(); fetched != 1 {
			t.Errorf("%d writes", fetched)
		}
	})
}

func TestMemoryThatAnotherHasFilledFailsNobody(t *testing.T) {
	bubble(t, "waits", 0, func(t *testing.T, s *site) {
		end := s.crowd(1, "aGET /slow|t2|G100|r200", "2 200")
		s.visit("G1000|i5|r200").expect("-1")
		end()
		if fetched, _ := s.counts(); fetched != 1 || s.status().Running.Failed != 0 {
			t.Errorf("%d fetches; %+v", fetched, s.status())
		}
	})
}

func TestAllRequestsTogetherHoldBoundedBodies(t *testing.T) {
	bubble(t, "waits", 0, func(t *testing.T, s *site) {
		end := s.crowd(64, "sGET /large|l2|aGET /slow|t3|r200", "3 200")
		s.visit("sGET /large|l2|e|r200").expect("-6 too many bytes of bodies: the plugin's other calls")
		s.visit("sGET /small|b2|r200").expect("of /small")
		end()
		s.visit("sGET /large|l2|r200").expect("4194304")
	})
}
