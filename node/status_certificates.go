package node

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/internal/netio/certs"
)

const (
	certificatesEvery = 5 * time.Second
	warnAgain         = 24 * time.Hour
)

// endingCertificates has the node's certificates that end soon, or have ended.
type endingCertificates struct {
	faults atomic.Pointer[[]fault.Fault]
	watch  certs.Watch
	logged map[string]time.Time // only for Node.lookAtCertificates
}

func (e *endingCertificates) list() []fault.Fault {
	if faults := e.faults.Load(); faults != nil {
		return *faults
	}
	return nil
}

// certificateFaults returns those of the files and of the domains.
func (n *Node) certificateFaults() []fault.Fault {
	return slices.Concat(n.ending.list(), n.mirrors.keeper.Faults(time.Now()))
}

// followCertificates looks at the certificates now, and then until the node closes.
func (n *Node) followCertificates() {
	n.lookAtCertificates(time.Now())
	n.repeat(certificatesEvery, func(context.Context) { n.lookAtCertificates(time.Now()) })
}

func (n *Node) lookAtCertificates(now time.Time) {
	n.reloading.Lock()
	files := n.config.CertificateFiles()
	n.reloading.Unlock()
	var faults []fault.Fault
	e, logged := &n.ending, map[string]time.Time{}
	for _, ending := range e.watch.Endings(files, n.options.Name, now) {
		f := fault.Fault{Kind: fault.CertificateEnds, Text: ending.String(), Remedy: ending.Remedy}
		faults, logged[f.Text] = append(faults, f), e.logged[f.Text]
		if now.Sub(logged[f.Text]) >= warnAgain {
			logged[f.Text] = now
			n.log.Warn(f.Text)
		}
	}
	e.logged = logged
	e.faults.Store(&faults)
	n.announce(func(a *ownership.Announcement) { a.Certificates = fault.Texts(n.certificateFaults()) })
}
