package config

import (
	"fmt"
	"net"
	"slices"
	"strings"
)

// imageListen returns the default of http.listen that the container image sets, or "" outside of the image.
func (s Source) imageListen() (listen string) {
	for _, e := range s.Environ {
		if value, ok := strings.CutPrefix(e, defaultListen+"="); ok && value != "" {
			listen = WithoutCR(value)
		}
	}
	return listen
}

// containerWarnings name the ports for clients that docker run -p cannot reach. The node does not open
// them itself: on the network of its host or of a pod, the loopback is what keeps strangers out.
func (s Source) containerWarnings(c *Config) (warnings []string) {
	if s.imageListen() == "" {
		return nil
	}
	ports := []listener{{"http.listen", c.HTTP.Listen}, {"dns.listen", c.DNS.Listen}, {"nacos.listen", c.Nacos.Listen}}
	for key, o := range c.MirrorPorts {
		if key += ".listen"; s.Origin.Address != "" && o.Name == originName {
			key = "--listen"
		}
		if !slices.ContainsFunc(ports, func(l listener) bool { return l.address == o.Listen }) {
			ports = append(ports, listener{key, o.Listen})
		}
	}
	for _, l := range ports {
		if _, port, err := net.SplitHostPort(l.address); err == nil && !offLoopback(l.address) {
			warnings = append(warnings, fmt.Sprintf("%s: no published port reaches %s in a container; :%s expected, unless the clients share the container's network", l.key, l.address, port))
		}
	}
	return warnings
}
