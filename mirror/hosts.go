package mirror

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// hostsPath begins the paths at which a mirror serves its second hosts.
const hostsPath = "/_hosts/"

// A Host is a base URL from Options.Hosts.
type Host struct {
	base *url.URL
	root string // the mirror's path for the root of the host
}

// Hosts are the second hosts of a mirror. No other host than these and the origin is ever asked.
type Hosts []Host

// ParseHosts reads valid base URLs.
func ParseHosts(addresses []string) (hosts Hosts) {
	for _, address := range addresses {
		if base, err := url.Parse(strings.TrimRight(address, "/")); err == nil {
			// Clients differ in how they spell a colon or a bracket in a path.
			hosts = append(hosts, Host{base, hostsPath + strings.NewReplacer(":", "_", "[", "", "]", "", "%", "_").Replace(authority(base))})
		}
	}
	return hosts
}

// authority returns the host of a URL in one spelling.
func authority(u *url.URL) string {
	usualPort := ":80"
	if u.Scheme == "https" {
		usualPort = ":443"
	}
	return strings.TrimSuffix(strings.ToLower(u.Host), usualPort)
}

// has reports whether a valid target on the host lies below the base URL.
func (h Host) has(target string) bool {
	_, ok := CutBase(target, h.base.EscapedPath())
	return ok
}

func (h Host) serves(target string) bool {
	below, ok := strings.CutPrefix(target, h.root)
	return ok && strings.HasPrefix(below, "/") && h.has(below)
}

// Serve reports whether a valid target stands for a URL on a second host. It does not allocate.
func (hosts Hosts) Serve(target string) bool {
	return slices.ContainsFunc(hosts, func(h Host) bool { return h.serves(target) })
}

// URL returns the URL on a second host for which a valid target stands, or nil if the target is
// the origin's. The URL is put together from parts, so that no target can name another host.
func (hosts Hosts) URL(target string) *url.URL {
	for _, h := range hosts {
		if h.serves(target) {
			u := &url.URL{Scheme: h.base.Scheme, Host: h.base.Host}
			u.RawPath, u.RawQuery, u.ForceQuery = strings.Cut(Encoded(target[len(h.root):]), "?")
			u.Path, _ = url.PathUnescape(u.RawPath) // CheckTarget has seen the escapes
			return u
		}
	}
	return nil
}

// Have reports whether a URL that a server has written lies below one of the base URLs.
func (hosts Hosts) Have(u *url.URL) bool {
	return u.User == nil && CheckTarget(u.RequestURI()) == nil && slices.ContainsFunc(hosts, func(h Host) bool {
		return u.Scheme == h.base.Scheme && authority(u) == authority(h.base) && h.has(u.RequestURI())
	})
}

// A Link is a base URL as indexes write it, and the mirror's path for it.
type Link struct{ URL, Path string }

// Links returns the base URLs for which the mirror stands. The origin comes first, because only it
// gets the client's credential.
func (o *Options) Links() (links []Link) {
	links = slices.Clone(o.ParentLinks)
	if len(links) == 0 && o.ParentAddress != "" { // what a leaf has stored from a parent of 0.5 may lack them
		links = append(links, Link{URL: o.ParentAddress})
	}
	if origin, err := url.Parse(o.Address); err == nil && o.Address != "" {
		links = slices.Insert(links, 0, Link{URL: o.Address})
		for _, other := range o.Servers()[1:] {
			links = append(links, Link{URL: other})
		}
		if host, ok := o.configured("Host"); ok {
			links = append(links, Link{URL: origin.Scheme + "://" + host + origin.EscapedPath()})
		}
	}
	for _, h := range ParseHosts(o.Hosts) {
		links = append(links, Link{h.base.String(), h.root + h.base.EscapedPath()})
	}
	return links
}

func (o *Options) checkHosts() error {
	var errs []error
	var seen Hosts
	for i, address := range o.Hosts {
		key := fmt.Sprintf("hosts[%d]", i)
		u, err := url.Parse(address)
		switch {
		case address == "":
			err = fmt.Errorf("%s: a base URL expected, like https://files.example", key)
		case err == nil && u.User != nil:
			err = fmt.Errorf("%s: it has a user, but a second host gets no credential; a base URL like https://files.example expected", key)
		case strings.Contains(address, "*"):
			err = fmt.Errorf("%s: a base URL without * expected; name each host", key)
		default:
			err = checkBaseURL(key, address)
		}
		if err != nil {
			errs = append(errs, err)
			continue
		}
		h := ParseHosts([]string{address})[0]
		sharesPath := func(other Host) bool { return other.root == h.root && other.base.Scheme != h.base.Scheme }
		if slices.ContainsFunc(seen, sharesPath) {
			errs = append(errs, fmt.Errorf("%s: %s is there with both http:// and https://; one of them expected", key, h.base.Host))
		}
		seen = append(seen, h)
	}
	return errors.Join(errs...)
}
