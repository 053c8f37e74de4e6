package login

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

const (
	loginTimeout = 10 * time.Second
	refusedPause = 10 * time.Second // between two logins that the registry's refusals cause
	neededPause  = time.Second      // between two logins that fail, while callers have no credential that works
	leastLife    = time.Second      // so that credentials that arrive expired cause no storm
	mostMargin   = 10 * time.Second // credentials count as expired this much before their end
	longestUse   = time.Hour        // until credentials are renewed, however long they last
)

// A credential is a bearer token, or the keys of AWS. It is immutable once the keeper
// holds it.
type credential struct {
	token      string    // the bearer token, or the session token
	id, secret string    // the access key
	expires    time.Time // zero: it has no known end
	renew      time.Time // zero: the keeper decides

	spellings [][]byte // of what a request reveals
}

func (c *credential) same(d *credential) bool {
	return c.token == d.token && c.id == d.id && c.secret == d.secret
}

func (c *credential) expired(now time.Time) bool {
	return !c.expires.IsZero() && !now.Before(c.expires)
}

// prepare sets the times of a new credential, and has its secrets hidden. The first
// request after three quarters of its life renews it, and does not wait for that.
func (c *credential) prepare(source string, now time.Time) {
	use := longestUse
	if !c.expires.IsZero() {
		life := max(c.expires.Sub(now), leastLife)
		use, c.expires = min(use, life/4*3), now.Add(life-min(life/10, mostMargin))
	}
	if c.renew.IsZero() {
		c.renew = now.Add(use)
	}
	outbound.Remember(source, c.token, c.id, c.secret)
	for _, sent := range []string{c.token, c.id} {
		if outbound.IsDistinctive(sent) {
			for _, s := range outbound.Spellings(sent) {
				c.spellings = append(c.spellings, []byte(s))
			}
		}
	}
}

// A keeper holds a credential, and makes one login at a time for all callers. A login
// belongs to no caller, so one that is slower than a call still serves the next call.
type keeper struct {
	obtain  func(context.Context) (*credential, error)
	logger  *slog.Logger
	ending  context.Context
	end     context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex    // protects the fields below
	held     *credential   // nil: no login has succeeded
	done     chan struct{} // closed when the login under way ends; nil: there is none
	err      error         // of the last login
	failures int           // in a row
	next     time.Time     // no renewal begins earlier
	needed   time.Time     // the same for a login without which callers get no answer
	refused  time.Time     // when a refusal last caused a login
}

func newKeeper(logger *slog.Logger, obtain func(context.Context) (*credential, error)) *keeper {
	k := &keeper{obtain: obtain, logger: logger}
	k.ending, k.end = context.WithCancel(context.Background())
	return k
}

func (k *keeper) close() {
	k.mu.Lock()
	k.end()
	k.mu.Unlock()
	k.running.Wait()
}

// get returns a credential. It waits for a login only if none is valid.
//
// A credential that cannot be renewed is still tried, because a registry may take it while its
// issuer is down, as AWS does. The caller first waits half of its time for the login, unless
// the last one has failed.
func (k *keeper) get(ctx context.Context) (*credential, error) {
	k.mu.Lock()
	c, now := k.held, time.Now()
	switch {
	case c == nil:
		k.beginLocked(now, k.needed)
	case !now.Before(c.renew):
		k.beginLocked(now, k.next)
	}
	done, failed := k.done, k.failures > 0
	k.mu.Unlock()
	switch {
	case c == nil:
		return k.await(ctx, done)
	case failed || !c.expired(now):
		return c, nil
	}
	briefly, cancel := context.WithTimeout(ctx, outbound.Share(ctx, 2, loginTimeout))
	defer cancel()
	if renewed, err := k.await(briefly, done); err == nil {
		return renewed, nil
	}
	return c, nil
}

// replace returns the credential to use after the registry has refused one. That is the
// same one if it is too early for another login. The refused one stays in use meanwhile,
// because the registry may refuse it for one name only.
func (k *keeper) replace(ctx context.Context, refused *credential) (*credential, error) {
	k.mu.Lock()
	c, now := k.held, time.Now()
	switch {
	case c != refused:
	case c.expired(now):
		k.beginLocked(now, k.needed)
	case now.Sub(k.refused) >= refusedPause && k.beginLocked(now, k.next):
		k.refused = now
	}
	done := k.done
	k.mu.Unlock()
	if c != refused {
		return c, nil
	}
	return k.await(ctx, done)
}

// await waits for a login, if there is one, and returns the result of the last one.
func (k *keeper) await(ctx context.Context, done chan struct{}) (*credential, error) {
	if done != nil {
		select {
		case <-done:
		case <-ctx.Done():
			return nil, fmt.Errorf("the login has no answer yet: %w", ctx.Err())
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := k.ending.Err(); err != nil {
		return nil, err
	}
	return k.held, k.err
}

// beginLocked starts a login if it may, and reports whether it did.
func (k *keeper) beginLocked(now, notBefore time.Time) bool {
	if k.done != nil || now.Before(notBefore) || k.ending.Err() != nil {
		return false
	}
	k.done = make(chan struct{})
	k.running.Go(k.logIn)
	return true
}

func (k *keeper) logIn() {
	ctx, cancel := context.WithTimeout(k.ending, loginTimeout)
	defer cancel()
	c, err := k.obtain(ctx)
	k.mu.Lock()
	defer k.mu.Unlock()
	close(k.done)
	k.done, k.err = nil, err
	if err == nil {
		if k.failures > 0 {
			k.logger.Info("login works again")
		}
		c.prepare(fmt.Sprintf("login %p", k), time.Now())
		k.held, k.failures = c, 0
		return
	}
	k.failures++
	k.next = time.Now().Add(retry.Backoff{Min: time.Second, Max: 30 * time.Second, Jitter: 0.2}.After(k.failures))
	k.needed = time.Now().Add(neededPause)
	if status, ok := errors.AsType[issuerStatus](err); ok && status < http.StatusInternalServerError { // it refuses or throttles the node
		k.needed = k.next
	}
	if k.failures == 1 && k.held != nil && k.ending.Err() == nil { // no caller sees this error while the registry takes the credential
		k.logger.Warn("login not renewed", "error", err)
	}
}
