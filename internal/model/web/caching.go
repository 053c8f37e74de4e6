package web

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// HeaderStale is among the headers of a response, for the guest, if [Staleness.Stale] says so.
const HeaderStale = "Edgecache-Stale"

// A Staleness belongs to a response that the cache may have answered.
type Staleness interface {
	// Stale reports whether the response is a copy that its source has not confirmed in time. The result then depends on that.
	Stale() bool
}

// A Mode says whether a stored response may answer a fetch. A greater one is stricter.
type Mode uint8

// These are the modes, as the standard of fetch has them.
const (
	ModeDefault Mode = iota
	ModeNoCache      // only once the origin has confirmed it, and so never in an outage
	ModeNoStore      // never, and the response is not stored
)

// Caching is what a handler says of a fetch beyond HTTP. Nobody changes it.
type Caching struct {
	Mode  Mode
	TTLs  string   // as in "200-299=300 404=10"; "": as the mirror says
	Key   string   // stands for the query and the body, and with Cache for the whole URL
	Tags  []string // of the entry
	Post  bool     // a POST only reads
	Purge []string // the tags that a write invalidates, in place of its URL

	// Binding names one of the handler. If that is a mirror, it gets the request, whatever host the URL has.
	// In any other registry, GET /?KEY reads a value.
	Binding string

	// Cache names one of the handler's own. The request then reaches no origin: its URL and its credentials
	// are a key, which GET reads, PUT writes and DELETE purges. GET and DELETE get [StatusNoEntry] if it has no response.
	Cache  string
	Status int         // of the response that a PUT stores; its body is that of the request
	Header http.Header // likewise
}

// StatusNoEntry is the status of HTTP for a request that may only be answered from a cache, and cannot. No such response is stored.
const StatusNoEntry = http.StatusGatewayTimeout

// A Binding is the part of a registry that the operator lets a handler read.
type Binding struct {
	Registry string
	Prefix   string // of all names that it reaches
	Exact    bool   // it reaches only the name Prefix
}

var bindingName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]{0,63}$`)

// ParseBinding reads an entry of the key `bindings`. The grant is REGISTRY, REGISTRY/PREFIX* or REGISTRY/NAME.
func ParseBinding(name, grant string) (Binding, error) {
	in, part, narrowed := strings.Cut(grant, "/")
	prefix, open := strings.CutSuffix(part, "*")
	switch {
	case !bindingName.MatchString(name):
		return Binding{}, fmt.Errorf("%.80q: a name of up to 64 letters, digits and _ expected, like FLAGS", name)
	case registry.CheckLabel(in) != nil || strings.Contains(prefix, "*") || narrowed && part == "":
		return Binding{}, fmt.Errorf("%s: %.80q: a registry, the beginning of its names or one name expected, like users, consul.kv/flags/* or consul/web", name, grant)
	}
	return Binding{Registry: in, Prefix: prefix, Exact: narrowed && !open}, nil
}
