package h2_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/netio/h2"
)

// leavesAndAnswers takes the time that the field Takes names.
func leavesAndAnswers(t *testing.T) func(*h2.Stream) {
	return func(s *h2.Stream) {
		s.LeaveWhenQuiet()
		takes, _ := time.ParseDuration(requestOf(t, s).Header.Get("Takes"))
		time.Sleep(takes)
		says(ok)(s)
	}
}

func TestAConnectionThatIsToLeaveWaitsForAQuietMoment(t *testing.T) {
	for _, staysBusy := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := connect(t, func(s *h2.Stream) {
				s.LeaveWhenQuiet()
				time.Sleep(1500 * time.Millisecond)
				says(ok)(s)
			})
			first := c.get()
			c.sleep(time.Second)
			if staysBusy {
				c.get()
			}
			if synctest.Wait(); c.away {
				t.Error("GOAWAY has come before the answer")
			}
			c.sleep(time.Second)
			if synctest.Wait(); !first.end || c.away == staysBusy {
				t.Errorf("busy: %t; GOAWAY has come: %t", staysBusy, c.away)
			}
			if c.get(); !c.away {
				t.Error("a connection that is never quiet stays")
			}
			c.sleep(time.Minute)
		})
	}
}

// A thread that got its answer any earlier would have its next request under way at GOAWAY.
func TestTheLastAnswersEndTogetherWithGoAway(t *testing.T) {
	for slowest, leavesAfter := range map[string]time.Duration{"0s": 100 * time.Millisecond, "400ms": 450 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			c := connect(t, leavesAndAnswers(t))
			first := c.get()
			c.sleep(50 * time.Millisecond)
			second := c.get("takes: " + slowest)
			c.sleep(leavesAfter - 51*time.Millisecond)
			if synctest.Wait(); first.end || second.end || c.away || string(first.body) != "ok" {
				t.Errorf("%s, before the quiet moment: %+v, %+v, GOAWAY: %t", slowest, first, second, c.away)
			}
			c.sleep(time.Millisecond)
			if synctest.Wait(); !first.end || !second.end || !c.away {
				t.Errorf("%s, at the quiet moment: %+v, %+v, GOAWAY: %t", slowest, first, second, c.away)
			}
			c.sleep(time.Minute)
		})
	}
}

func TestALongStreamHoldsTheEndsOfOthersOnlyForHalfASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, leavesAndAnswers(t))
		long, first := c.get("takes: 10s"), c.get()
		c.sleep(500 * time.Millisecond)
		if synctest.Wait(); !first.end || c.away {
			t.Errorf("%+v, GOAWAY: %t", first, c.away)
		}
		c.sleep(10 * time.Second)
		if synctest.Wait(); !long.end || !c.away {
			t.Errorf("%+v, GOAWAY: %t", long, c.away)
		}
		c.sleep(time.Minute)
	})
}

func TestAClientThatGoesOnAskingIsNotHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, leavesAndAnswers(t))
		c.get("takes: 10s")
		first := c.get()
		c.sleep(100 * time.Millisecond)
		if second := c.get(); !first.end || !second.end || c.away {
			t.Errorf("%+v, %+v, GOAWAY: %t", first, second, c.away)
		}
		c.sleep(time.Minute)
	})
}

func TestAClientMayLeaveWhileItsAnswersAreHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, leavesAndAnswers(t))
		c.get()
		c.conn.Close()
		time.Sleep(100 * time.Millisecond)
		if synctest.Wait(); !c.served.Load() {
			t.Error("Serve has not returned")
		}
	})
}
