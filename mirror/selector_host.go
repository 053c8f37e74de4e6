package mirror

import (
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/idna"

	"github.com/edgecache/edgecache/registry"
)

// An operator who writes a whole URL means the mirrors that serve its host, and of those with PreserveHost only the
// responses for that host. Wherever the host of a response is in doubt, an invalidation covers more.

// longestHost is the limit of DNS.
const longestHost = 253

// HostName returns the form in which invalidations compare a host: without its port and its last dot, and in lower case. It
// returns "" for an address, localhost and whatever is no name, because these say nothing about which site is meant.
func HostName(host string) string {
	if !serverName.MatchString(strings.TrimSuffix(strings.Replace(host, ".:", ":", 1), ".")) {
		return ""
	}
	name := strings.ToLower(strings.TrimSuffix((&url.URL{Host: host}).Hostname(), "."))
	if _, err := netip.ParseAddr(name); err == nil || name == "localhost" || len(name) > longestHost {
		return ""
	}
	return name
}

// HostOf returns the [HostName] and the port of a URL as a person writes it. Both are "" for a path.
func HostOf(address string) (name, port string) {
	if TargetOf(address) == address {
		return "", ""
	}
	_, authority, _ := strings.Cut(address, "://")
	if end := strings.IndexAny(authority, "/?#"); end >= 0 {
		authority = authority[:end]
	}
	host := authority[strings.LastIndexByte(authority, '@')+1:]
	u := url.URL{Host: host}
	if ascii, err := idna.Lookup.ToASCII(u.Hostname()); err == nil {
		host = ascii
	}
	return HostName(host), u.Port()
}

// Serving returns a selector of the whole for each of these mirrors that can serve a URL, with the host if that narrows it.
// accepted has the hosts that every mirror takes, as http.hosts does.
func Serving(mirrors []*Options, accepted []string, address string) (list []registry.Selector) {
	host, port := HostOf(address)
	isNamed := slices.ContainsFunc(mirrors, func(o *Options) bool { return hasHost(o.Names(), host) || o.hasOriginAt(host) })
	for _, o := range mirrors {
		whole := registry.Selector{Key: registry.Key{Registry: o.Name}}
		_, ownPort, _ := net.SplitHostPort(o.Listen) // a backend has none
		isOwn := hasHost(o.Names(), host)
		switch {
		case host == "":
		case !isOwn && o.hasOriginAt(host): // the origin's own URL stands for those of all hosts
		case o.PreserveHost:
			if !isOwn && len(o.Names()) > 0 && !hasHost(accepted, host) {
				continue
			}
			whole.Host = host
		case isOwn, port != "" && port == ownPort:
		case isNamed: // it would take any Host, but this one leads to another mirror
			continue
		}
		list = append(list, whole)
	}
	return list
}

func hasHost(hosts []string, name string) bool {
	return slices.ContainsFunc(hosts, func(host string) bool { return HostName(host) == name })
}

func (o *Options) hasOriginAt(name string) bool {
	return slices.ContainsFunc(append(o.Servers(), o.ParentAddress), func(server string) bool {
		host, _ := HostOf(server)
		return host == name
	})
}

// ofOtherHost are the headers in which a proxy that replaces Host passes on the one of its client.
var ofOtherHost = []string{"X-Forwarded-Host", "X-Host", "X-Original-Host"}

// HostOfRequest returns the [HostName] for which the response to a request is made. It returns "" if all
// hosts share the response, or if the client may know it by another host than the origin does.
func (o *Options) HostOfRequest(h Fields) string {
	if !o.PreserveHost {
		return ""
	}
	host := HostName(h.Get("Host"))
	for _, f := range h {
		if slices.Contains(ofOtherHost, f.Name) && HostName(f.Value) != host {
			return ""
		}
		if f.Name == "Forwarded" && forwardsOtherHost(f.Value, host) {
			return ""
		}
	}
	return host
}

func forwardsOtherHost(forwarded, host string) bool {
	for pair := range strings.FieldsFuncSeq(forwarded, func(r rune) bool { return r == ',' || r == ';' }) {
		key, value, _ := strings.Cut(strings.TrimSpace(pair), "=")
		if strings.EqualFold(key, "host") && HostName(strings.Trim(value, `"`)) != host {
			return true
		}
	}
	return false
}

// TagHost notes in a new record for which host it was made, unless that is "".
func TagHost(rec *registry.Record, host string) {
	if host != "" {
		rec.Tags = append(slices.Clip(rec.Tags), registry.HostTag(host))
		slices.Sort(rec.Tags)
	}
}
