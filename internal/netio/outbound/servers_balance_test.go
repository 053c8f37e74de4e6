package outbound_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// A farm stands for balanced servers, which are named a, b, c and so on.
type farm struct {
	*outbound.Servers
	all []outbound.Candidate

	mu    sync.Mutex // protects the fields below
	does  map[string]string
	asked map[string]int // without the checks
}

func newFarm(weights ...float64) *farm {
	f := &farm{Servers: outbound.NewBalancedServers(), does: map[string]string{}, asked: map[string]int{}}
	f.resize(weights...)
	return f
}

func (f *farm) resize(weights ...float64) {
	var bases []*url.URL
	for i := range weights {
		bases = append(bases, &url.URL{Host: string(rune('a' + i))})
	}
	f.all = nil
	for i, server := range f.Set(bases, func(*url.URL) http.RoundTripper { return f }) {
		f.all = append(f.all, outbound.Candidate{Server: server, Weight: weights[i]})
	}
}

func (f *farm) RoundTrip(req *http.Request) (*http.Response, error) {
	f.mu.Lock()
	does := f.does[req.URL.Host]
	if req.Method != http.MethodHead {
		f.asked[req.URL.Host]++
	}
	f.mu.Unlock()
	select {
	case <-time.After(10*time.Millisecond + map[string]time.Duration{"hangs": time.Hour, "is slow": time.Second}[does]):
	case <-req.Context().Done():
		return nil, req.Context().Err()
	}
	switch does {
	case "refuses":
		return nil, &net.OpError{Op: "dial", Err: errors.New(does)}
	case "breaks":
		return nil, io.ErrUnexpectedEOF
	case "is unavailable":
		return &http.Response{StatusCode: 503, Body: http.NoBody}, nil
	}
	return &http.Response{StatusCode: 200, Body: http.NoBody}, nil
}

// ask returns how many of so many requests, one after the other, were answered with 200.
func (f *farm) ask(method string, times int) (answered int) {
	choose := func(usable func(*outbound.Server) bool) (some []outbound.Candidate, _ error) {
		for _, c := range f.all {
			if usable(c.Server) {
				some = append(some, c)
			}
		}
		return some, nil
	}
	send := func(ctx context.Context, to *outbound.Server) (*outbound.Reply, error) {
		return outbound.Replied(to.Transport.RoundTrip((&http.Request{Method: method, URL: to.Base}).WithContext(ctx)))
	}
	for range times {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		route := f.Balance(choose)
		ask := route.Write
		if method == "GET" {
			ask = func(ctx context.Context, send outbound.SendTo) (*outbound.Reply, error) {
				return route.Read(ctx, 0, 10*time.Second, send)
			}
		}
		if outbound.OutcomeOf(outbound.Responded(ask(ctx, send))) == outbound.Done {
			answered++
		}
		cancel()
	}
	return answered
}

// expect compares the requests of each server since its last call.
func (f *farm) expect(t *testing.T, when string, want map[string]int) {
	t.Helper()
	if !maps.Equal(f.asked, want) {
		t.Errorf("%s: requests %v, want %v", when, f.asked, want)
	}
	clear(f.asked)
}

func (f *farm) crowd(clients, times int) {
	var running sync.WaitGroup
	for i := range clients {
		running.Go(func() {
			time.Sleep(time.Duration(i) * 7 * time.Microsecond) // in simulated time, so that no two act at once
			f.ask("GET", times)
		})
	}
	running.Wait()
}

func TestEquallyFastServersGetRequestsByTheirWeights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFarm(1, 3, 6)
		f.ask("GET", 100)
		f.expect(t, "one client", map[string]int{"a": 10, "b": 30, "c": 60})
		for _, clients := range []int{2, 4, 50} {
			f.crowd(clients, 2000/clients)
			if a, c := f.asked["a"], f.asked["c"]; a < 150 || a > 250 || c < 1100 || c > 1300 {
				t.Errorf("%d clients: %v of 2000 requests", clients, f.asked)
			}
			clear(f.asked)
		}
	})
}

func TestABusyServerGetsFewRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFarm(1, 1, 1)
		f.does["a"] = "is slow"
		if f.crowd(20, 100); f.asked["a"] > 100 {
			t.Errorf("%v of 2000 requests", f.asked)
		}
	})
}

func TestAFailingServerIsLeftOutUntilItAnswersAgain(t *testing.T) {
	for _, method := range []string{"GET", "POST"} {
		for fault, arrives := range map[string]bool{"refuses": false, "hangs": true, "breaks": true, "is unavailable": true} {
			synctest.Test(t, func(t *testing.T) {
				f, when, want := newFarm(1, 1), fmt.Sprint(method, ", a ", fault), 10
				if f.does["a"] = fault; method == "POST" && arrives {
					want = 9
				}
				if got := f.ask(method, 10); got != want {
					t.Errorf("%s: %d requests were answered, want %d", when, got, want)
				}
				f.expect(t, when, map[string]int{"a": 1, "b": want})

				f.Check(t.Context(), time.Now())
				f.resize(1, 1, 1)
				f.ask(method, 10)
				if loads := f.Loads(); f.asked["a"] > 0 || len(f.Dead()) != 1 || !loads[0].Left || loads[0].Busy != 0 {
					t.Errorf("%s: after a check and a new list: requests %v, %+v", when, f.asked, loads)
				}

				f.does["a"] = ""
				f.Check(t.Context(), time.Now())
				if f.ask(method, 9); f.asked["a"] < 2 || f.Dead() != nil {
					t.Errorf("%s: after its return: requests %v, dead %v", when, f.asked, f.Dead())
				}
			})
		}
	}
}

func TestAServerThatWasLeftIsTheLastResort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFarm(1, 1)
		f.does["a"] = "refuses"
		f.ask("POST", 2)
		clear(f.asked)
		f.does = map[string]string{"b": "refuses"}
		if got := f.ask("POST", 5); got != 5 {
			t.Errorf("%d of 5 requests were answered", got)
		}
		f.expect(t, "after a rolling restart", map[string]int{"a": 5, "b": 1})
	})
}

func TestAReadThatFailsEverywhereReachesThreeServersAndLeavesNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFarm(1, 1, 1, 1, 1, 1, 1)
		f.does = map[string]string{"a": "refuses", "b": "refuses"}
		for _, name := range "cdefg" {
			f.does[string(name)] = "is unavailable"
		}
		f.ask("GET", 1)
		f.expect(t, "one read", map[string]int{"a": 1, "b": 1, "c": 1, "d": 1, "e": 1})
		for _, load := range f.Loads()[2:] {
			if load.Left {
				t.Errorf("%s was left", load.Address)
			}
		}
	})
}

func TestAReadTriesOnlyThreeOfTheServersThatWereLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFarm(1, 1, 1, 1, 1, 1, 1)
		for _, name := range "abcdefg" {
			f.does[string(name)] = "refuses"
		}
		for _, want := range []int{7, 3} {
			clear(f.asked)
			if f.ask("GET", 1); len(f.asked) != want {
				t.Errorf("requests %v, want %d", f.asked, want)
			}
		}
	})
}

func TestAServerThatKeepsARequestWaitingIsLeftIfItFailsACheckToo(t *testing.T) {
	for checked, wantLeft := range map[string]bool{"hangs": true, "": false} {
		synctest.Test(t, func(t *testing.T) {
			f := newFarm(1, 1)
			f.does["a"] = "hangs"
			var waiting sync.WaitGroup
			defer waiting.Wait()
			waiting.Go(func() { f.ask("POST", 1) })
			time.Sleep(time.Second)
			f.mu.Lock()
			f.does["a"] = checked
			f.mu.Unlock()
			f.Check(t.Context(), time.Now())
			if a := f.Loads()[0]; a.Left != wantLeft || a.Busy != 1 {
				t.Errorf("the check %q: %+v", checked, a)
			}
		})
	}
}
