package oidc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"
	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/internal/base/retry"
)

const (
	renewEvery        = 10 * time.Minute // a key that the issuer has withdrawn is valid for that long
	retryEvery        = 15 * time.Second // after a failure
	unknownKeyTimeout = 2 * time.Second  // how long a token with an unknown key waits for the issuer

	// Tokens with unknown keys make the node ask the issuer before its time. Anybody
	// can invent such tokens, so there are few of these requests.
	askEvery = 30 * time.Second
	askBurst = 4
)

// keys are the public keys of an issuer.
type keys struct {
	options    Options
	algorithms []jose.SignatureAlgorithm
	client     *http.Client
	log        *slog.Logger
	asks       *rate.Limiter
	current    atomic.Pointer[[]jose.JSONWebKey]

	base context.Context // for requests to the issuer; ends with close
	stop context.CancelFunc
	wg   sync.WaitGroup

	mu     sync.Mutex    // protects the fields below
	flight chan struct{} // closed when the request that is under way ends; nil: there is none
	failed error         // of the last request
}

func newKeys(o Options) (*keys, error) {
	client, err := newClient(o.CAFile, o.Logger)
	if err != nil {
		return nil, err
	}
	k := &keys{options: o, client: client, log: o.Logger, asks: rate.NewLimiter(rate.Every(askEvery), askBurst)}
	if k.log == nil {
		k.log = slog.New(slog.DiscardHandler)
	}
	for _, name := range o.Algorithms {
		k.algorithms = append(k.algorithms, jose.SignatureAlgorithm(name))
	}
	k.current.Store(new([]jose.JSONWebKey))
	k.base, k.stop = context.WithCancel(context.Background())
	return k, nil
}

func (k *keys) open() {
	k.restore()
	k.wg.Go(k.keepRenewing)
}

func (k *keys) close() {
	k.stop()
	k.wg.Wait()
	k.client.CloseIdleConnections()
}

// VerifySignature implements the key set of go-oidc.
func (k *keys) VerifySignature(ctx context.Context, token string) ([]byte, error) {
	signed, err := jose.ParseSignedCompact(token, k.algorithms)
	if err != nil {
		return nil, err
	}
	payload, err := k.verify(signed)
	if !errors.Is(err, errUnknownKey) || !k.ask(ctx) {
		return payload, err
	}
	return k.verify(signed)
}

var (
	errUnknownKey   = errors.New("the issuer's keys do not include the one that signed the token")
	errBadSignature = errors.New("the signature is not that of the issuer's key")
)

// verify returns the payload if one of the keys has signed it.
func (k *keys) verify(signed *jose.JSONWebSignature) ([]byte, error) {
	err := errUnknownKey
	id := signed.Signatures[0].Header.KeyID
	for _, key := range *k.current.Load() {
		if id != "" && key.KeyID != "" && key.KeyID != id {
			continue
		}
		payload, wrong := signed.Verify(key.Key)
		if wrong == nil {
			return payload, nil
		}
		if id != "" && key.KeyID == id {
			err = errBadSignature
		}
	}
	return nil, err
}

// ask lets the issuer be asked for its keys before their time, and waits for the
// answer. It reports false if the issuer was asked too often, or ctx has ended.
func (k *keys) ask(ctx context.Context) bool {
	k.mu.Lock()
	if k.flight == nil && !k.asks.Allow() {
		k.mu.Unlock()
		return false
	}
	done := k.renewLocked()
	k.mu.Unlock()
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}

// renewLocked asks the issuer for its keys, unless that is under way already. The
// channel is closed when it has ended.
func (k *keys) renewLocked() <-chan struct{} {
	if k.flight != nil {
		return k.flight
	}
	done := make(chan struct{})
	if k.base.Err() != nil {
		close(done)
		return done
	}
	k.flight = done
	k.wg.Go(func() {
		defer close(done)
		set, err := k.fetch(k.base)
		if err == nil {
			k.use(set)
		}
		k.ended(err)
	})
	return done
}

// use makes the keys the valid ones, and keeps them for the next start if they
// are new.
func (k *keys) use(set *keySet) {
	old := *k.current.Swap(&set.keys)
	withdrawn := slices.ContainsFunc(old, func(key jose.JSONWebKey) bool {
		return !slices.ContainsFunc(set.keys, func(other jose.JSONWebKey) bool { return sameKey(key, other) })
	})
	if withdrawn && k.options.Withdrawn != nil {
		k.options.Withdrawn()
	}
	if slices.EqualFunc(old, set.keys, sameKey) || k.options.File == "" {
		return
	}
	if err := k.keep(set); err != nil {
		k.log.Warn("oidc: the issuer's keys could not be kept for the next start", "err", err)
	}
}

func sameKey(a, b jose.JSONWebKey) bool {
	x, errX := a.MarshalJSON()
	y, errY := b.MarshalJSON()
	return errX == nil && errY == nil && string(x) == string(y)
}

// ended notes how a request to the issuer went. It logs when that has changed.
func (k *keys) ended(err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.flight = nil
	if k.base.Err() != nil {
		return
	}
	if err != nil && k.failed == nil {
		k.log.Warn("oidc: the issuer's keys cannot be renewed; those that are known stay valid", "issuer", k.options.Issuer, "keys", len(*k.current.Load()), "err", err)
	} else if err == nil && k.failed != nil {
		k.log.Info("oidc: the issuer's keys are renewed again", "issuer", k.options.Issuer)
	}
	k.failed = err
}

// keepRenewing renews the keys at their time until close.
func (k *keys) keepRenewing() {
	for {
		k.mu.Lock()
		done := k.renewLocked()
		k.mu.Unlock()
		<-done
		wait := renewEvery
		if k.fault() != "" {
			wait = retryEvery
		}
		if retry.Sleep(k.base, wait) != nil {
			return
		}
	}
}

func (k *keys) fault() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.failed == nil {
		return ""
	}
	text := fmt.Sprintf("the keys of %s cannot be renewed: %v", k.options.Issuer, k.failed)
	if len(*k.current.Load()) == 0 {
		text += "; no token of this issuer is accepted until then"
	}
	return text
}
