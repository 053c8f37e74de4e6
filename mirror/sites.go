package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// A Site is a base URL by which a request can choose a mirror. It has no scheme, because a
// client may use HTTP with the mirror of an origin that has TLS.
type Site struct {
	Host string // see [WithoutUsualPort]
	Path string // escaped, and without a slash at its end
	Root string // the mirror's path for the root of a second host; "": the site stands for the origin
}

// Sites returns the origin, then the origin under each of its other names, and then the second hosts.
func (o *Options) Sites() (sites []Site) {
	add := func(host, path, root string) {
		if s := (Site{WithoutUsualPort(strings.ToLower(host)), path, root}); host != "" && !slices.Contains(sites, s) {
			sites = append(sites, s)
		}
	}
	if origin, err := url.Parse(cmp.Or(o.ParentAddress, o.Address)); err == nil {
		for _, host := range append([]string{origin.Host}, o.Names()...) {
			add(host, origin.EscapedPath(), "")
		}
	}
	if own, err := url.Parse(o.Address); err == nil { // a leaf may know the origin by another name
		add(own.Host, own.EscapedPath(), "")
	}
	for _, h := range ParseHosts(o.Hosts) {
		add(h.base.Host, h.base.EscapedPath(), h.root)
	}
	return sites
}

// WithoutUsualPort returns a host without the port 80 or 443.
func WithoutUsualPort(host string) string {
	return strings.TrimSuffix(strings.TrimSuffix(host, ":80"), ":443")
}

// CutBase returns what follows a base path in a target, and whether the target lies below that path.
func CutBase(target, base string) (rest string, ok bool) {
	rest, ok = strings.CutPrefix(target, base)
	return rest, ok && (rest == "" || rest[0] == '/' || rest[0] == '?')
}

// CutNamespace returns a target without the parameter ns, with which containerd tells a mirror the
// registry that it means, and the escaped value. ns is "" for the targets of other APIs. It allocates
// only if another parameter follows.
func CutNamespace(target string) (rest, ns string) {
	path, query, _ := strings.Cut(target, "?")
	if query == "" || !isOfContainerRegistry(path) {
		return target, ""
	}
	at := len(path) + len("?")
	for pair := range strings.SplitSeq(query, "&") {
		end := at + len(pair)
		// The reference of an image has a registry only if that has a dot or a port, or is localhost.
		if ns, ok := strings.CutPrefix(pair, "ns="); ok && (strings.ContainsAny(ns, ".:%") || ns == "localhost") {
			if end == len(target) {
				return target[:at-1], ns
			}
			return target[:at] + target[end+1:], ns
		}
		at = end + len("&")
	}
	return target, ""
}

// ClientsLogIn reports whether the clients of a container registry give their passwords to the mirror, which
// fetches their tokens. A token of their own would be a new credential for each pull.
func (o *Options) ClientsLogIn() bool {
	return o.ContainerRegistry && o.Credentials != CredentialsPass && !o.OwnCredential()
}

// IsOfRegistry reports whether Options.ContainerRegistry applies to a target.
func (o *Options) IsOfRegistry(target string) bool {
	path, _, _ := strings.Cut(target, "?")
	return o.ContainerRegistry && isOfContainerRegistry(path)
}

// isOfContainerRegistry reports whether a path is an endpoint of the OCI distribution specification.
func isOfContainerRegistry(path string) bool {
	rest, ok := strings.CutPrefix(path, "/v2/")
	if !ok {
		return false
	}
	folder := rest[:strings.LastIndexByte(rest, '/')+1]
	return rest == "" || strings.HasSuffix(rest, "/tags/list") ||
		slices.ContainsFunc([]string{"/manifests/", "/blobs/", "/blobs/uploads/", "/referrers/"}, func(end string) bool { return strings.HasSuffix(folder, end) })
}

var serverName = regexp.MustCompile(`^([\w-]+(\.[\w-]+)*|\[[0-9a-fA-F:.]+\])(:\d{1,5})?$`)

func (o *Options) checkServerNames() error {
	var errs []error
	for i, name := range o.ServerNames {
		if !serverName.MatchString(name) { // it is not quoted, because a URL may have a password
			errs = append(errs, fmt.Errorf("server_names[%d]: a host with or without a port expected, like registry.example; no scheme, path or glob", i))
		}
	}
	return errors.Join(errs...)
}
