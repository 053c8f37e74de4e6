package acme

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/certs"
)

const (
	orderLimit = 3 * time.Minute
	// The pause after a failure grows fourfold, so that the orders of one burst span a member's restart.
	firstPause, longestPause = 5 * time.Second, time.Hour
	adviceEvery              = 6 * time.Hour    // between two questions whether the authority wants a renewal
	longestSleep             = 10 * time.Minute // timers stand still while the machine is suspended, and certificates age
)

// A domain keeps the certificate of one name. Only its own goroutine changes it, unless a field says otherwise.
type domain struct {
	keeper *Keeper
	name   string
	listen atomic.Pointer[string] // see [Domain]; the keeper sets it
	stop   context.CancelFunc
	wake   chan struct{} // ends the pause after a failure; it holds one signal, and drops more

	shown   atomic.Pointer[certificate] // nil: it has none
	trouble atomic.Pointer[failure]     // nil: none

	orders   orders
	unsaved  bool          // shown is not on disk
	unwanted bool          // the authority wants shown to be replaced
	pause    time.Duration // after the last failure
	retryAt  time.Time
	adviceAt time.Time
}

func (d *domain) file(extension string) string {
	return filepath.Join(d.keeper.setup.Dir, d.name+extension)
}

// isServed reports whether the domain has a certificate that has not expired.
func (d *domain) isServed() bool {
	c := d.shown.Load()
	return c != nil && time.Now().Before(c.Leaf.NotAfter)
}

// read takes what an earlier run has left on disk.
func (d *domain) read() {
	d.orders = readOrders(d.file(".orders"), d.keeper.setup.Directory)
	d.trouble.Store(d.orders.Failure)
	file, err := os.ReadFile(d.file(".pem"))
	var c *certificate
	if err == nil {
		c, err = parseCertificate(file, d.name)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		d.keeper.setup.Logger.Warn("the stored certificate cannot be used; the node orders another", "domain", d.name, "file", d.file(".pem"), "error", err)
	}
	d.shown.Store(c)
}

func (d *domain) run(ctx context.Context) {
	if err := d.keeper.setup.Refusal(d.name); err != nil {
		d.fail(&failure{What: err.Error(), Remedy: "give the mirror a public name or listen_tls, or set acme.directory to an authority of your own"})
		return
	}
	d.keeper.challenges.awaitMembers(ctx)
	for ctx.Err() == nil {
		sleep := time.NewTimer(min(time.Until(d.step(ctx)), longestSleep))
		select {
		case <-sleep.C:
		case <-d.wake:
			d.pause, d.retryAt = 0, time.Time{}
		case <-ctx.Done():
		}
		sleep.Stop()
	}
}

// step does what is due, and returns when to call it again.
func (d *domain) step(ctx context.Context) time.Time {
	now, c := time.Now(), d.shown.Load()
	if d.unsaved {
		d.save(c)
	}
	isDue := c == nil || c.directory != d.keeper.setup.Directory || d.unwanted || !now.Before(c.renewal())
	allowed := later(d.retryAt, d.orders.next())
	switch {
	case isDue && now.Before(allowed):
		d.tellOfPause(allowed)
		return allowed
	case isDue:
		d.renew(ctx)
		return now
	case now.Before(d.adviceAt):
		return c.renewal()
	}
	ctx, cancel := context.WithTimeout(ctx, orderLimit)
	defer cancel()
	d.unwanted, d.adviceAt = d.keeper.issuer.wantsRenewal(ctx, c.Leaf), now.Add(adviceEvery)
	return now
}

// renew places one order, and notes how it has ended.
func (d *domain) renew(ctx context.Context) {
	select {
	case d.keeper.turn <- struct{}{}:
		defer func() { <-d.keeper.turn }()
	case <-ctx.Done():
		return
	}
	before := d.orders.FullAt
	c, err := d.payAndOrder(ctx)
	why, explained := errors.AsType[*failure](err)
	switch {
	case err == nil:
		d.shown.Store(c)
		d.orders.Failure, d.pause, d.unwanted, d.adviceAt = nil, 0, false, time.Now().Add(adviceEvery)
		d.keeper.setup.Logger.Info("certificate obtained", "domain", d.name, "expires", certs.Day(c.Leaf.NotAfter))
		d.save(c)
	case ctx.Err() != nil:
		return
	default:
		if !explained {
			why = &failure{What: "the order has failed: " + err.Error(), Remedy: "check acme.directory"}
		}
		if why.free {
			d.orders.FullAt = before
		}
		d.orders.Failure, d.pause = why, min(max(4*d.pause, firstPause), longestPause)
		d.retryAt = time.Now().Add(retry.Jitter(d.pause, 0.2))
		d.fail(why)
	}
	_ = d.orders.write(d.file(".orders")) // the next order reports a disk that fails
}

func (d *domain) payAndOrder(ctx context.Context) (*certificate, error) {
	k := d.keeper
	d.orders = d.orders.paid(time.Now())
	if err := errors.Join(os.MkdirAll(k.setup.Dir, 0o700), d.orders.write(d.file(".orders"))); err != nil {
		return nil, diskFailure(err) // the certificate would be lost, and each restart would order another
	}
	request, key, err := newRequest(d.name)
	if err != nil {
		return nil, err
	}
	var telling sync.WaitGroup
	defer telling.Wait()
	ctx, cancel := context.WithTimeout(ctx, orderLimit)
	defer cancel()
	chain, err := k.issuer.issue(ctx, Domain{d.name, *d.listen.Load()}, request, d.replaced(), func(c challenge) { k.challenges.present(ctx, &telling, c) })
	if err != nil {
		return nil, err
	}
	return parseCertificate(certificateFile(k.setup.Directory, key, chain), d.name)
}

// replaced returns the certificate that an order would renew, or nil. An authority knows only its own.
func (d *domain) replaced() *x509.Certificate {
	if c := d.shown.Load(); c != nil && c.directory == d.keeper.setup.Directory {
		return c.Leaf
	}
	return nil
}

func diskFailure(err error) *failure {
	return &failure{What: "the disk fails: " + quoted(err.Error()), Remedy: "make room in node.data_dir, and let the node write there", free: true}
}

func (d *domain) save(c *certificate) {
	err := durable.WriteFile(d.file(".pem"), c.file)
	d.unsaved = err != nil
	if err != nil {
		d.fail(diskFailure(err))
	} else {
		d.trouble.Store(nil)
	}
}

func (d *domain) fail(why *failure) {
	d.trouble.Store(why)
	d.keeper.setup.Logger.Warn("cannot get a certificate", "domain", d.name, "error", why.What, "remedy", why.Remedy)
}

// tellOfPause adds the time of the next order to the reason for which the last one has failed.
func (d *domain) tellOfPause(until time.Time) {
	why := failure{What: "the node has placed as many orders as the authority's limits allow", Remedy: "wait"}
	if d.orders.Failure != nil {
		why = *d.orders.Failure
	}
	why.What += ", and the next order is at " + until.UTC().Format(time.DateTime) + " UTC"
	d.trouble.Store(&why)
}

// fault reports a certificate that is missing, or that ends soon.
func (d *domain) fault(now time.Time) (fault.Fault, bool) {
	c, why := d.shown.Load(), d.trouble.Load()
	if why == nil {
		why = &failure{What: "the node orders one", Remedy: "wait"}
	}
	if c == nil {
		return fault.WithRemedy(fault.CertificateMissing, d.name, fmt.Sprintf("domain %s has no certificate: %s", d.name, why.What), why.Remedy), true
	}
	verb := "expires"
	if now.After(c.Leaf.NotAfter) {
		verb = "expired"
	}
	what := fmt.Sprintf("certificate of the domain %s %s on %s: %s", d.name, verb, certs.Day(c.Leaf.NotAfter), why.What)
	return fault.WithRemedy(fault.CertificateEnds, d.name, what, why.Remedy), c.isOverdue(now)
}
