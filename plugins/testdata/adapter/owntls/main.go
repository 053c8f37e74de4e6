// Command owntls is an adapter without list and poll. A lookup does a handshake of TLS in the
// module, as the drivers of some databases do. Then no name is found.
package main

import (
	"crypto/tls"

	edgecache "github.com/edgecache/edgecache/pdk/go/adapter"
	"github.com/edgecache/edgecache/pdk/go/adapter/socket"
)

func init() { edgecache.Adapter(nil, lookup, nil, nil) }

func lookup(_, _ string) (edgecache.Answer, error) {
	address, _ := edgecache.Config("/address")
	conn, err := socket.Dial("tcp", address)
	if err != nil {
		return edgecache.Answer{}, err
	}
	defer conn.Close()
	return edgecache.NotFound(), tls.Client(conn, &tls.Config{ServerName: "localhost"}).Handshake()
}

func main() {}
