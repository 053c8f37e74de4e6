package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
)

// Options configure a source. The tagged fields are keys of the registry's
// configuration. The program sets the others.
//
// Without Address, Kubeconfig and Context, the source asks the cluster in whose
// pod it runs. Outside of a pod, it reads the files that kubectl reads.
type Options struct {
	Address    registry.Strings `yaml:"address,omitempty"`    // API servers of one cluster, tried in order
	Token      string           `yaml:"token,omitempty"`      // only with Address
	TokenFile  string           `yaml:"token_file,omitempty"` // only with Address; read before each request
	TLS        fetch.TLS        `yaml:"tls,omitempty"`        // only with Address
	Kubeconfig registry.Strings `yaml:"kubeconfig,omitempty"` // files; where two have the same entry, the earlier one counts
	Context    string           `yaml:"context,omitempty"`    // of the kubeconfig; empty: its current one
	Namespaces registry.Strings `yaml:"namespaces,omitempty"` // empty: all
	Selector   string           `yaml:"selector,omitempty"`   // of labels; empty: all services

	Name      string                                   `yaml:"-"` // of the registry, for errors
	Documents bool                                     `yaml:"-"` // keep the EndpointSlices as they came
	Logger    *slog.Logger                             `yaml:"-"` // nil: discard
	Trace     registry.Trace                           `yaml:"-"` // nil: off
	Inject    func(ctx context.Context, h http.Header) `yaml:"-"` // adds trace headers; nil: none

	Pod    string        `yaml:"-"` // the directory with the credentials of a pod; empty: where Kubernetes puts them
	Window time.Duration `yaml:"-"` // how long one request may watch; 0: 30 s
}

const (
	podDirectory  = "/var/run/secrets/kubernetes.io/serviceaccount"
	defaultWindow = 30 * time.Second
)

func (o Options) withDefaults() Options {
	o.Name = cmp.Or(o.Name, "kubernetes")
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.Pod = cmp.Or(o.Pod, podDirectory)
	o.Window = cmp.Or(o.Window, defaultWindow)
	return o
}

// A namespace is a DNS label.
var namespaceForm = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

// Validate returns all mistakes at once. Each begins with its key. It reads the
// files that the options name. That there is no cluster to be found without any
// is no mistake, because the configuration may be meant for a pod.
func (o Options) Validate() error {
	o = o.withDefaults()
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if len(o.Address) > 0 && (len(o.Kubeconfig) > 0 || o.Context != "") {
		bad("address: given beside kubeconfig or context, which name the API server, too; one of them expected")
	}
	if len(o.Address) == 0 && (o.token().Given() || o.TLS != fetch.TLS{}) {
		bad("address: missing; token, token_file and tls belong to an address like https://10.0.0.1:6443")
	}
	errs = append(errs, o.token().Check())
	for i, namespace := range o.Namespaces {
		if !namespaceForm.MatchString(namespace) {
			bad("namespaces[%d]: %q: the name of a namespace expected, of lower-case letters, digits and -", i, namespace)
		}
	}
	if err := checkSelector(o.Selector); err != nil {
		bad("selector: %w", err)
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	a, err := o.access()
	if errors.Is(err, errNowhere) {
		return nil
	}
	if err == nil {
		err = a.check()
	}
	return err
}

func (o *Options) token() outbound.Secret { return outbound.Token("token", o.Token, o.TokenFile) }

// checkSelector finds mistakes that people make in a selector. The API server
// checks the rest.
func checkSelector(selector string) error {
	if strings.ContainsAny(selector, "{}:\"'") {
		return fmt.Errorf("%q: a selector as for kubectl -l expected, like app=web,tier!=test", selector)
	}
	if strings.Count(selector, "(") != strings.Count(selector, ")") {
		return fmt.Errorf("%q: a bracket has no partner; one like tier in (web, api) expected", selector)
	}
	return nil
}
