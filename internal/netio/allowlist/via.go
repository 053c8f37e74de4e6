package allowlist

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"
)

// A Via knows the origins whose HTTP goes over a Unix socket.
type Via struct {
	paths map[string]string // by host and port, in their normal form
}

// ParseVia reads the section `via`, which maps origins to the paths of sockets. Each
// origin must be among the grants. The error names all mistakes.
func ParseVia(key string, via map[string]string, granted []Grant) (Via, error) {
	v := Via{paths: map[string]string{}}
	var errs []error
	for _, text := range slices.Sorted(maps.Keys(via)) {
		g, err := Parse(text)
		address := net.JoinHostPort(g.host, g.port)
		switch {
		case err != nil:
		case g.scheme != "http" || strings.ContainsAny(text, "* \t"):
			err = fmt.Errorf("%q: one http origin without networks, as in http://docker, expected", text)
		case !filepath.IsAbs(via[text]):
			err = fmt.Errorf("%q: %q: the absolute path of a Unix socket expected", text, via[text])
		case v.paths[address] != "":
			err = fmt.Errorf("%q: this origin is there twice; one socket for it expected", text)
		case !slices.ContainsFunc(granted, func(a Grant) bool { return a.covers(g.scheme, g.host, g.port) }):
			err = fmt.Errorf("%q: allow does not grant this origin; an entry as in \"GET %s/path\" expected", text, strings.TrimSuffix(text, "/"))
		default:
			v.paths[address] = via[text]
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", key, err))
		}
	}
	return v, errors.Join(errs...)
}

// Socket returns the path of the socket that stands for a host with its port, or "".
func (v Via) Socket(address string) string {
	host, port, _ := net.SplitHostPort(address)
	return v.paths[net.JoinHostPort(normal(host), port)]
}
