package node

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/duty"
	"github.com/edgecache/edgecache/internal/netio/certs"
)

const (
	certificatesEvery = 5 * time.Second
	warnAgain         = 24 * time.Hour
)

// endingCertificates has the node's certificates that end soon, or have ended.
type endingCertificates struct {
	texts  atomic.Pointer[[]string]
	watch  certs.Watch
	logged map[string]time.Time // only for Node.lookAtCertificates
}

func (e *endingCertificates) list() []string {
	if texts := e.texts.Load(); texts != nil {
		return *texts
	}
	return nil
}

// followCertificates looks at the certificates now, and then until the node closes.
func (n *Node) followCertificates() {
	n.lookAtCertificates(time.Now())
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for retry.Sleep(ctx, certificatesEvery) == nil {
			n.lookAtCertificates(time.Now())
		}
	})
	n.onClose(func() { stop(); running.Wait() })
}

func (n *Node) lookAtCertificates(now time.Time) {
	n.reloading.Lock()
	files := n.config.CertificateFiles()
	n.reloading.Unlock()
	var texts []string
	e, logged := &n.ending, map[string]time.Time{}
	for _, ending := range e.watch.Endings(files, n.options.Name, now) {
		text := ending.String()
		if texts, logged[text] = append(texts, text), e.logged[text]; now.Sub(logged[text]) >= warnAgain {
			logged[text] = now
			n.log.Warn(text)
		}
	}
	e.logged = logged
	e.texts.Store(&texts)
	n.announce(func(a *duty.Announcement) { a.Certificates = texts })
}
