package redirect

import (
	"net"
	"net/http"
	"net/netip"

	"github.com/edgecache/edgecache/mirror"
)

// A Mirror takes the purges of its application, which sends them without TLS and follows no redirect.
type Mirror interface {
	// ServePurge answers a request whose head was read from raw, and closes raw.
	ServePurge(raw net.Conn, r *http.Request)
	// NoteStrayPurge hears why a purge has reached no mirror.
	NoteStrayPurge(sender netip.Addr, why string)
}

// isApplicationsPurge is false for a purge with a token, whose sender should use TLS.
func isApplicationsPurge(r *http.Request) bool {
	return mirror.IsPurge(r.Method) && r.Header.Get("Authorization") == ""
}

func handOver(w http.ResponseWriter, r *http.Request, to Mirror) {
	if raw, _, err := http.NewResponseController(w).Hijack(); err == nil { // otherwise the connection is broken
		to.ServePurge(raw, r)
	}
}

// noteStray tells the mirrors of a refused request that an application may have meant as a purge.
func (p *Port) noteStray(r *http.Request) {
	var why string
	switch {
	case mirror.IsPurge(r.Method):
		why = "its URL is on none of the mirror's domains; let the application name one in Host"
	case r.Method == http.MethodConnect: // MediaWiki takes the node for a forward proxy
		why = "it came as CONNECT; let the application purge URLs with http://, as $wgInternalServer does in MediaWiki"
	default:
		return
	}
	sender, _ := netip.ParseAddrPort(r.RemoteAddr) // net/http has written it
	for _, site := range *p.sites.Load() {
		site.Mirror.NoteStrayPurge(sender.Addr().WithZone(""), why)
	}
}
