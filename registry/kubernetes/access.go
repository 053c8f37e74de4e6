package kubernetes

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/registry/fetch"
)

// An access says where the API of a cluster is, and how to log in there.
type access struct {
	origin    string // where these settings come from, for people
	address   []string
	tls       certs.Client
	proxy     func(*http.Request) (*url.URL, error) // nil: as the environment says
	namespace string                                // of the pod or the context
	login     *login

	// The fields below are of kubeconfigs.
	paths   []string
	read    *kubeconfig // what the files had
	context string
	cluster map[string]any // for credential plugins
	logger  *slog.Logger   // is told of renewed certificates; nil: discard
}

// errNowhere means that there is no cluster to be found without settings.
var errNowhere = errors.New("this is no pod, and there is no kubeconfig")

// access finds the cluster. Its errors begin with the key that is wrong.
func (o *Options) access() (*access, error) {
	switch {
	case len(o.Address) > 0:
		return o.accessOfAddress()
	case len(o.Kubeconfig) > 0:
		return readKubeconfig(o.Kubeconfig, o.Context, o.Logger)
	case o.Context == "" && o.isPod():
		return o.accessOfPod()
	}
	paths := kubectlPaths()
	if len(paths) == 0 {
		return nil, fmt.Errorf("kubeconfig: %w: %s is missing; name a kubeconfig or an address", errNowhere, cmp.Or(os.Getenv("KUBECONFIG"), "~/.kube/config"))
	}
	return readKubeconfig(paths, o.Context, o.Logger)
}

func (o *Options) accessOfAddress() (*access, error) {
	secure, err := o.TLS.Load(o.Logger)
	if err != nil {
		return nil, err
	}
	return &access{origin: "the configuration", address: o.Address, tls: secure, login: &login{token: o.token().Get}}, nil
}

// isPod reports whether the process runs in a pod that may use the API.
func (o *Options) isPod() bool {
	_, err := os.Stat(filepath.Join(o.Pod, "token"))
	return err == nil && os.Getenv("KUBERNETES_SERVICE_HOST") != ""
}

// accessOfPod returns the access that Kubernetes gives to each pod.
func (o *Options) accessOfPod() (*access, error) {
	authorities, err := certs.FollowAuthorities(filepath.Join(o.Pod, "ca.crt"), o.Logger)
	if err != nil {
		return nil, fmt.Errorf("the service account of this pod: %w", err)
	}
	namespace, _ := os.ReadFile(filepath.Join(o.Pod, "namespace")) // it only matters to a role for one namespace
	host := net.JoinHostPort(os.Getenv("KUBERNETES_SERVICE_HOST"), cmp.Or(os.Getenv("KUBERNETES_SERVICE_PORT"), "443"))
	return &access{
		origin: "the service account of this pod", address: []string{"https://" + host},
		tls: certs.Client{Authorities: authorities}, namespace: strings.TrimSpace(string(namespace)),
		login: &login{token: tokenOf("the service account of this pod", "", filepath.Join(o.Pod, "token"))},
	}, nil
}

// check returns the mistakes that can be found without a connection.
func (a *access) check() error {
	_, err := a.login.read()
	return errors.Join(fetch.Options{Address: a.address}.Validate(), err)
}
