package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// A Service is an origin whose servers are the instances that a registry lists. It is written
// as service://NAME?PARAMETERS, or with service+https:// if all instances must have TLS.
type Service struct {
	Registry string // "": the first that has the name
	Name     string
	Select   registry.Select
	// Base stands for the origin wherever a URL is needed. Its host is what instances get as Host,
	// and what their certificates must name.
	Base string
}

var serviceSchemes = map[string]string{"service": "http", "service+https": "https"}

// IsService reports whether an address is meant to name a [Service].
func IsService(address string) bool {
	scheme, _, _ := strings.Cut(address, ":")
	return serviceSchemes[scheme] != ""
}

const serviceExample = "like service://web or service://web?registry=consul&tag=v2"

// ParseService reads an address for which [IsService] is true. The name is not that of a
// host, since it may have any character but the question mark.
func ParseService(address string) (*Service, error) {
	scheme, rest, _ := strings.Cut(address, "://")
	name, query, _ := strings.Cut(rest, "?")
	s := &Service{Name: strings.TrimSuffix(name, "/"), Select: registry.DefaultSelect}
	switch err := registry.CheckName(s.Name); {
	case s.Name == "":
		return nil, errors.New("it names no service; one expected, " + serviceExample)
	case hasLogin.MatchString(s.Name):
		return nil, errors.New("it has a user; put the login into headers")
	case hasPort.MatchString(s.Name):
		return nil, errors.New("it has a port, but the registry knows that of each instance; to choose a named one, write ?port=NAME")
	case err != nil:
		return nil, fmt.Errorf("%w; a service expected, %s", err, serviceExample)
	}
	path, err := s.setParameters(query)
	if err != nil {
		return nil, err
	}
	s.Base = serviceSchemes[scheme] + "://" + hostOf(s.Name) + strings.TrimRight(path, "/")
	return s, nil
}

var (
	hasLogin  = regexp.MustCompile(`^[^@]*:[^@]*@[^@]`) // Nacos writes GROUP@@name
	hasPort   = regexp.MustCompile(`^[^:]*:\d+(/|$)`)
	notOfHost = regexp.MustCompile(`[^\w.-]+`)
)

// setParameters returns the one that is no field.
func (s *Service) setParameters(query string) (path string, _ error) {
	values, err := url.ParseQuery(query)
	if err != nil {
		return "", errors.New("its parameters cannot be read; a service expected, " + serviceExample)
	}
	single := map[string]*string{"registry": &s.Registry, "version": &s.Select.Version, "zone": &s.Select.Zone, "port": &s.Select.Port, "path": &path}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		switch given := values[key]; {
		case key != "tag" && single[key] == nil:
			return "", fmt.Errorf("a service has no parameter %q; registry, tag, version, zone, port or path expected", key)
		case slices.Contains(given, ""):
			return "", fmt.Errorf("the parameter %s is empty; a value expected", key)
		case key == "tag":
			s.Select.Tags = given
		case len(given) > 1:
			return "", fmt.Errorf("the parameter %s is given twice; one value expected", key)
		default:
			*single[key] = given[0]
		}
	}
	if path != "" && path[0] != '/' {
		return "", errors.New("the parameter path is the base path of each instance; one like /app expected")
	}
	return (&url.URL{Path: path}).EscapedPath(), nil
}

// hostOf spells the name of a service as that of a host. A namespace or a group comes
// last there, so shop/web becomes web.shop, as in Kubernetes' DNS.
func hostOf(name string) string {
	parts := strings.Split(strings.ReplaceAll(name, "@@", "/"), "/")
	slices.Reverse(parts)
	return notOfHost.ReplaceAllString(strings.Join(parts, "."), "-")
}

// A Directory is how a mirror finds the instances of a [Service].
type Directory struct {
	Lookup  func(context.Context, *registry.Query) (registry.Answer, error)
	Filters func() []registry.NamedFilter
	Zone    string // of the node, which is the client of each instance
}

// A Sender is what filters may know of a request when they choose among instances.
type Sender struct {
	Target  string
	Fields  Fields
	Address netip.Addr
	Token   string // its name; "": the client needs none
}
