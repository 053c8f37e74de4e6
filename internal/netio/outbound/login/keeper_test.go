package login

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/netio/allowlist"
)

// An issuer numbers its tokens, which last 100 s.
type issuer struct {
	*keeper
	logins atomic.Int32
	down   atomic.Bool
	status atomic.Int32 // with which it fails; 0: none
}

func withIssuer(t *testing.T, delay time.Duration, test func(t *testing.T, i *issuer)) {
	synctest.Test(t, func(t *testing.T) {
		i := &issuer{}
		i.keeper = newKeeper(slog.New(slog.DiscardHandler), func(ctx context.Context) (*credential, error) {
			n := i.logins.Add(1)
			if err := retry.Sleep(ctx, delay); err != nil {
				return nil, err
			}
			if status := i.status.Load(); status != 0 {
				return nil, refused(int(status), "", "")
			}
			if i.down.Load() {
				return nil, errors.New("down")
			}
			return &credential{token: fmt.Sprint(n), expires: time.Now().Add(100 * time.Second)}, nil
		})
		defer i.close()
		test(t, i)
	})
}

// expect asks for a token after a pause, with a time limit of 2 s.
func (i *issuer) expect(t *testing.T, pause time.Duration, want string) {
	t.Helper()
	time.Sleep(pause)
	synctest.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	c, err := i.get(ctx)
	got := fmt.Sprint(err)
	if err == nil {
		got = c.token
	}
	if got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

const late = "the login has no answer yet: context deadline exceeded"

func TestASlowLoginEndsNoCallLateAndServesTheNext(t *testing.T) {
	withIssuer(t, 3*time.Second, func(t *testing.T, i *issuer) {
		i.expect(t, 0, late)
		i.expect(t, 0, "1")
		i.expect(t, 76*time.Second, "1") // the renewal begins, and nobody waits for it
		i.expect(t, 4*time.Second, "2")
	})
	withIssuer(t, time.Hour, func(t *testing.T, i *issuer) {
		i.expect(t, 0, late)
		i.expect(t, 8*time.Second, "context deadline exceeded")
		i.expect(t, time.Second, late) // close ends this one
	})
}

func TestATokenOutlastsAnOutageOfItsIssuerAndItsOwnEnd(t *testing.T) {
	withIssuer(t, 0, func(t *testing.T, i *issuer) {
		i.expect(t, 0, "1")
		i.down.Store(true)
		for range 999 {
			i.expect(t, 100*time.Millisecond, "1")
		}
		if n := i.logins.Load(); n != 6 { // the first, and then after 75 s and pauses of about 1, 2, 4 and 8 s
			t.Errorf("%d logins, want 6", n)
		}
		i.down.Store(false)
		i.expect(t, 30*time.Second, "1") // the renewal begins, and nobody waits for it
		i.expect(t, 0, "7")
	})
}

func TestAnExpiredTokenIsTriedWhileItsRenewalHangs(t *testing.T) {
	withIssuer(t, 1500*time.Millisecond, func(t *testing.T, i *issuer) {
		i.expect(t, 0, "1")
		i.expect(t, time.Hour, "1")
		i.expect(t, 0, "2")
	})
}

func TestCallersWithoutATokenThatWorksTryTheIssuerOnceASecond(t *testing.T) {
	for status, want := range map[int32]int32{503: 22, 429: 5, 401: 5} {
		for _, hadOne := range []bool{false, true} {
			withIssuer(t, 0, func(t *testing.T, i *issuer) {
				if hadOne {
					i.expect(t, 0, "1")
					time.Sleep(time.Hour)
				}
				i.status.Store(status)
				before := i.logins.Load()
				for range 215 {
					c, err := i.get(t.Context())
					if err == nil {
						_, err = i.replace(t.Context(), c)
					}
					if err == nil {
						t.Fatal("the caller has got no error")
					}
					time.Sleep(100 * time.Millisecond)
				}
				if got := i.logins.Load() - before; got != want {
					t.Errorf("status %d, with an expired token: %t: %d logins, want %d", status, hadOne, got, want)
				}
			})
		}
	}
}

func TestAnExpiredTokenProvesNoAbsence(t *testing.T) {
	for status, want := range map[int]string{200: "200", 404: "auth: after status 404 of the registry: down", 401: "auth: after status 401 of the registry: down"} {
		withIssuer(t, 0, func(t *testing.T, i *issuer) {
			i.expect(t, 0, "1")
			i.down.Store(true)
			time.Sleep(time.Hour)
			to, _ := allowlist.ParseList("to", []string{"https://registry.test"})
			l := &Login{to: to, method: OAuth2{}, keeper: i.keeper}
			answer, err := l.Over(answering(status)).RoundTrip(httptest.NewRequest(http.MethodGet, "https://registry.test/web", nil))
			got := fmt.Sprint(err)
			if err == nil {
				got = fmt.Sprint(answer.StatusCode)
				_ = answer.Body.Close()
			}
			if got != want {
				t.Errorf("%s, want %s", got, want)
			}
		})
	}
}

// answering is a transport that answers each request with this status.
type answering int

func (status answering) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: int(status), Body: http.NoBody}, nil
}

func TestRefusalsCauseALoginOnlyNowAndThen(t *testing.T) {
	withIssuer(t, 0, func(t *testing.T, i *issuer) {
		for range 250 {
			c, err := i.get(t.Context())
			if err == nil {
				_, err = i.replace(t.Context(), c)
			}
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(100 * time.Millisecond)
		}
		i.expect(t, 0, "4")
	})
}
