package outbound_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// pair stands for two servers, and counts the requests of each.
type pair struct {
	does  [2]string
	asked [2]atomic.Int32
}

func (p *pair) send(ctx context.Context, at int) (*http.Response, error) {
	p.asked[at].Add(1)
	if err := retry.Sleep(ctx, map[string]time.Duration{"hangs": time.Hour, "is slow": 8 * time.Second, "is off": 5 * time.Second}[p.does[at]]); err != nil {
		return nil, err
	}
	switch p.does[at] {
	case "refuses", "is off":
		return nil, &net.OpError{Op: "dial", Err: errors.New(p.does[at])}
	case "breaks":
		return nil, io.ErrUnexpectedEOF
	case "is unavailable":
		return &http.Response{StatusCode: 503, Body: http.NoBody}, nil
	}
	return &http.Response{StatusCode: 200, Body: http.NoBody}, nil
}

func within(t *testing.T, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return ctx
}

func TestOnlyOneRequestMeetsAServerThatFails(t *testing.T) {
	ways := map[string]func(context.Context, *outbound.Servers, outbound.Send) (*http.Response, error){
		"write": func(ctx context.Context, s *outbound.Servers, send outbound.Send) (*http.Response, error) {
			return s.Write(ctx, send)
		},
		"read": func(ctx context.Context, s *outbound.Servers, send outbound.Send) (*http.Response, error) {
			return s.Read(ctx, 0, time.Second, send)
		},
		"try": func(ctx context.Context, s *outbound.Servers, send outbound.Send) (resp *http.Response, err error) {
			s.Try(ctx, func(share context.Context, at int) bool {
				resp, err = send(share, at)
				return err == nil && resp.StatusCode == 200
			})
			return resp, err
		},
	}
	for way, ask := range ways {
		for fault, arrives := range map[string]bool{"refuses": false, "is off": false, "hangs": true, "breaks": true, "is unavailable": true} {
			synctest.Test(t, func(t *testing.T) {
				s, p := outbound.NewServers(2), &pair{does: [2]string{fault}}
				want, passed := [2]outbound.Outcome{outbound.Done, outbound.Done}, int32(2)
				if way == "write" && arrives {
					want[0], passed = outbound.Unknown, 1
				}
				var got [2]outbound.Outcome
				for i := range got {
					got[i] = outbound.OutcomeOf(ask(within(t, time.Minute), s, p.send))
				}
				if got != want || p.asked[0].Load() != 1 || p.asked[1].Load() != passed {
					t.Errorf("%s, the first %s: outcomes %v after %d and %d requests", way, fault, got, p.asked[0].Load(), p.asked[1].Load())
				}
			})
		}
	}
}

func TestSlowServersHaveTheWholeTimeForARead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, p := outbound.NewServers(2), &pair{does: [2]string{"is slow", "is slow"}}
		if _, err := s.Read(within(t, 10*time.Second), 0, 5*time.Second, p.send); err != nil || s.First() != 0 {
			t.Errorf("%v, next is server %d", err, s.First())
		}
	})
}

func TestAClientThatGivesUpBlamesOnlyAnOverdueServer(t *testing.T) {
	for hold, want := range map[time.Duration]int{0: 1, time.Minute: 0} {
		synctest.Test(t, func(t *testing.T) {
			s, p := outbound.NewServers(2), &pair{does: [2]string{"hangs"}}
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(3*time.Second, cancel)
			if _, err := s.Read(ctx, hold, time.Minute, p.send); err == nil || s.First() != want {
				t.Errorf("hold %s: %v, next is server %d", hold, err, s.First())
			}
		})
	}
}

func TestAWriteGoesOnAfterAFailedHandshakeButNotAfterItWasSent(t *testing.T) {
	var arrived atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		arrived.Add(1)
		panic(http.ErrAbortHandler)
	}))
	defer server.Close()
	addresses := []string{strings.Replace(server.URL, "http", "https", 1), server.URL, server.URL}
	pool := outbound.NewPool(outbound.Transport(outbound.TransportOptions{}), certs.Client{})
	resp, err := outbound.NewServers(3).Write(t.Context(), func(ctx context.Context, at int) (*http.Response, error) {
		req, _ := http.NewRequestWithContext(ctx, http.MethodPut, addresses[at], nil)
		return pool.RoundTrip(req)
	})
	if outbound.OutcomeOf(resp, err) != outbound.Unknown || arrived.Load() != 1 {
		t.Errorf("%v; it arrived %d times", err, arrived.Load())
	}
}
