package login

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// An issuer numbers its tokens, which last 100 s.
type issuer struct {
	*keeper
	logins atomic.Int32
	down   atomic.Bool
}

func withIssuer(t *testing.T, delay time.Duration, test func(t *testing.T, i *issuer)) {
	synctest.Test(t, func(t *testing.T) {
		i := &issuer{}
		i.keeper = newKeeper(slog.New(slog.DiscardHandler), func(ctx context.Context) (*credential, error) {
			n := i.logins.Add(1)
			select {
			case <-time.After(delay):
			case <-ctx.Done():
				return nil, ctx.Err()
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

func TestATokenOutlastsAnOutageOfItsIssuerUntilItExpires(t *testing.T) {
	withIssuer(t, 0, func(t *testing.T, i *issuer) {
		i.expect(t, 0, "1")
		i.down.Store(true)
		for range 899 {
			i.expect(t, 100*time.Millisecond, "1")
		}
		for range 100 {
			i.expect(t, 100*time.Millisecond, "down")
		}
		if n := i.logins.Load(); n != 6 { // the first, and then after 75 s and pauses of about 1, 2, 4 and 8 s
			t.Errorf("%d logins, want 6", n)
		}
		i.down.Store(false)
		i.expect(t, 30*time.Second, "7")
	})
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
