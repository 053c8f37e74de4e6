package nacos

import (
	"time"

	"github.com/edgecache/edgecache/registry"
)

// Parse makes a record of the JSON array of a service's instances.
func Parse(hosts []byte) (*registry.Record, error) { return parse(state{hosts: hosts}, "web") }

// ReadAddress returns the URL of the HTTP API and the address of gRPC.
func ReadAddress(address string, rpcPort int) (base, rpc string, err error) {
	s, err := readServer(address, rpcPort)
	return s.base, s.rpc, err
}

// RetryRPC lets the next poll try gRPC again, without the pause before.
func (s *Source) RetryRPC() { s.protocol.tried.Store(0) }

// RenewLogin lets the next call renew the token, which stays valid for a minute.
func (s *Source) RenewLogin() {
	old := s.client.session.Load()
	s.client.session.Store(&session{token: old.token, expiry: time.Now().Add(time.Minute)})
}

// Lost returns a channel that is closed when the open connection ends, or nil if none is open.
func (c *Catalog) Lost() <-chan struct{} { return c.client.lost() }
