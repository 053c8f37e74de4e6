//go:build !linux

package dns

import "net"

// listen opens the socket for UDP.
func listen(address string) ([]*net.UDPConn, error) {
	c, err := net.ListenPacket("udp", address)
	if err != nil {
		return nil, err
	}
	return []*net.UDPConn{c.(*net.UDPConn)}, nil
}
