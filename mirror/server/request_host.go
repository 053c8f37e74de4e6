package server

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/access"
)

// lowerHost rewrites Host in its buffer, so that all spellings of a host share their entries. The origin
// gets the same spelling, because otherwise it could answer for one host and be stored for another.
func (r *request) lowerHost() {
	host := asBytes(r.get("Host"))
	for i, c := range host {
		if c < 'A' || c > 'Z' {
			continue
		}
		if strings.Contains(r.target, "-SignedHeaders=") { // a presigned URL covers the host as it is written
			return
		}
		host[i] += 'a' - 'A'
	}
}

// confineHost keeps a client from the other virtual hosts of the origin's server, if the origin gets the client's Host
// and the operator has named the mirror's hosts. Health checks ask by an address, which then stands for the first name.
func (c *conn) confineHost() error {
	o, host := c.setup, c.request.get("Host")
	if !o.PreserveHost || len(o.Domains)+len(o.ServerNames) == 0 || host == "" || c.inner != nil {
		return nil
	}
	name := strings.TrimSuffix(withoutPort(host), ".")
	isName := func(own string) bool { return sameName(withoutPort(own), name) }
	switch {
	case slices.ContainsFunc(o.Domains, isName), slices.ContainsFunc(o.ServerNames, isName), c.guest.ListsHost(host):
	case isAddress(name):
		c.request.replace("Host", o.Names()[0])
	case c.route.host != access.HostConfigured:
		return refuse(http.StatusMisdirectedRequest, "Host %.100q is none of this mirror's names; to serve it, add it to server_names", host)
	}
	return nil
}

// isAddress reports whether a host without a port is localhost or an IP address. It allocates for no usual name.
func isAddress(name string) bool {
	if name = strings.Trim(name, "[]"); strings.Trim(name, "0123456789.") != "" && !strings.Contains(name, ":") {
		return sameName(name, "localhost")
	}
	_, err := netip.ParseAddr(name)
	return err == nil
}
