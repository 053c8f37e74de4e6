package gossip

import (
	"time"

	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/netio/certs"
)

// certificateFault says that a certificate keeps this node from the others, or returns "". These
// then look as if they had failed, and forgetting them would split the cluster.
func (n *Node) certificateFault() string {
	if end := n.CertificateEnd(); !end.IsZero() && time.Now().After(end) {
		return "its certificate in gossip.tls expired on " + certs.Day(end)
	}
	if n.unreached.failsWith(transport.ErrCertificate) {
		return "it and another member do not accept each other's certificates"
	}
	return ""
}

func (n *Node) certificateRemedy() string {
	command := "edgecache doctor"
	if n.opts.Flags != nil {
		command += n.opts.Flags()
	}
	return "`" + command + "` on each member names the certificate, and says how to renew it."
}
