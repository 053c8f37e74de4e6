package kubernetes

import (
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/certs"
)

// A kubeconfig is what the source reads of such files. They have further fields,
// which matter to other programs.
type kubeconfig struct {
	CurrentContext string `yaml:"current-context"`
	Clusters       []struct {
		Name    string
		Cluster configCluster
	}
	Users []struct {
		Name string
		User configUser
	}
	Contexts []struct {
		Name    string
		Context configContext
	}
}

type configCluster struct {
	Server        string
	Authority     string `yaml:"certificate-authority"`
	AuthorityData string `yaml:"certificate-authority-data"`
	Insecure      bool   `yaml:"insecure-skip-tls-verify"`
	ServerName    string `yaml:"tls-server-name"`
	Proxy         string `yaml:"proxy-url"`
	Extensions    []struct {
		Name      string
		Extension any
	}
}

// info returns what a credential plugin is told of the cluster.
func (c *configCluster) info(authorities []byte) map[string]any {
	info := map[string]any{"server": c.Server, "certificate-authority-data": authorities,
		"tls-server-name": c.ServerName, "insecure-skip-tls-verify": c.Insecure, "proxy-url": c.Proxy}
	for _, e := range c.Extensions {
		if e.Name == "client.authentication.k8s.io/exec" {
			info["config"] = e.Extension
		}
	}
	return info
}

type configContext struct{ Cluster, User, Namespace string }

// kubectlPaths returns the files that kubectl reads, as far as they exist.
func kubectlPaths() []string {
	paths := filepath.SplitList(os.Getenv("KUBECONFIG"))
	if home, err := os.UserHomeDir(); len(paths) == 0 && err == nil {
		paths = []string{filepath.Join(home, ".kube", "config")}
	}
	return slices.DeleteFunc(paths, func(path string) bool {
		_, err := os.Stat(path)
		return path == "" || errors.Is(err, os.ErrNotExist)
	})
}

// readKubeconfig returns the access of a context. The files count as one: of two
// entries with the same name, the first counts.
func readKubeconfig(paths []string, context string, logger *slog.Logger) (*access, error) {
	var all kubeconfig
	for _, path := range paths {
		one, err := parseKubeconfig(path)
		if err != nil {
			return nil, fmt.Errorf("kubeconfig: %w", err)
		}
		if all.CurrentContext == "" {
			all.CurrentContext = one.CurrentContext
		}
		all.Clusters = append(all.Clusters, one.Clusters...)
		all.Users = append(all.Users, one.Users...)
		all.Contexts = append(all.Contexts, one.Contexts...)
	}
	where := strings.Join(paths, ", ")
	a, err := all.access(context, logger)
	if err != nil {
		return nil, fmt.Errorf("%w (in %s)", err, where)
	}
	a.origin, a.paths, a.read = "the kubeconfig "+where, paths, &all
	return a, nil
}

// edited reads the kubeconfig of an access again. It returns nil unless that has
// changed, and still names the same server. The context stays the same too, because
// a node must not follow `kubectl config use-context` to another cluster or user.
func (a *access) edited() *access {
	if a.read == nil {
		return nil
	}
	now, err := readKubeconfig(a.paths, a.context, a.logger)
	if err != nil || reflect.DeepEqual(now.read, a.read) || !slices.Equal(now.address, a.address) {
		return nil
	}
	return now
}

// decodeKubeconfig is strict only about the syntax, because other programs define
// the fields.
func decodeKubeconfig(text []byte) (*kubeconfig, error) {
	if doc, err := strictyaml.Parse(text, textfile.MaxBytes); doc == nil {
		return nil, err
	}
	k := &kubeconfig{}
	err := yaml.Unmarshal(text, k)
	if e, ok := errors.AsType[yaml.Error](err); ok {
		at := e.GetToken().Position
		return nil, strictyaml.Explain(text, at.Line, at.Column, e.GetMessage())
	}
	return k, err
}

// parseKubeconfig reads one file. Paths in it are relative to its directory.
func parseKubeconfig(path string) (*kubeconfig, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	k, err := decodeKubeconfig(textfile.LineFeeds(text))
	if e, ok := errors.AsType[*strictyaml.Error](err); ok && e.Line > 0 { // the full text would quote the file, which has secrets
		return nil, fmt.Errorf("%s: line %d: %w", path, e.Line, e.Err)
	} else if err != nil {
		return nil, fmt.Errorf("%s is no kubeconfig", path)
	}
	dir, err := filepath.Abs(filepath.Dir(path)) // otherwise ./plugin would become a name to search on the PATH
	if err != nil {
		return nil, err
	}
	beside := func(name *string) {
		if *name != "" && !filepath.IsAbs(*name) {
			*name = filepath.Join(dir, *name)
		}
	}
	for i := range k.Clusters {
		beside(&k.Clusters[i].Cluster.Authority)
	}
	for i := range k.Users {
		u := &k.Users[i].User
		beside(&u.Certificate)
		beside(&u.Key)
		beside(&u.TokenFile)
		if u.Exec != nil && strings.ContainsRune(u.Exec.Command, filepath.Separator) {
			beside(&u.Exec.Command)
		}
	}
	return k, nil
}

// access returns the access of a context, or of the current one.
func (k *kubeconfig) access(name string, logger *slog.Logger) (*access, error) {
	if name == "" {
		name = k.CurrentContext
	}
	var names []string
	for _, c := range k.Contexts {
		names = append(names, c.Name)
	}
	at := slices.Index(names, name)
	switch {
	case at < 0 && name == "":
		return nil, fmt.Errorf("context: missing, and the kubeconfig has no current one; one of %q expected", names)
	case at < 0:
		return nil, fmt.Errorf("context: there is no %q; one of %q expected", name, names)
	}
	context := k.Contexts[at].Context
	a := &access{context: name, namespace: context.Namespace, login: &login{}, logger: logger}
	for i := range k.Clusters {
		if c := &k.Clusters[i]; c.Name == context.Cluster {
			if err := c.Cluster.apply(a); err != nil {
				return nil, fmt.Errorf("kubeconfig: cluster %q: %w", c.Name, err)
			}
			return a, k.login(a, name, context.User)
		}
	}
	return nil, fmt.Errorf("kubeconfig: the context %q names the cluster %q, which is missing", name, context.Cluster)
}

// login adds the credentials of a context's user, if it names one.
func (k *kubeconfig) login(a *access, context, user string) error {
	for i := range k.Users {
		if u := &k.Users[i]; u.Name == user {
			if err := u.User.apply(a); err != nil {
				return fmt.Errorf("kubeconfig: user %q: %w", u.Name, err)
			}
			return nil
		}
	}
	if user != "" {
		return fmt.Errorf("kubeconfig: the context %q names the user %q, which is missing", context, user)
	}
	return nil
}

func (c *configCluster) apply(a *access) error {
	if !strings.Contains(c.Server, "://") {
		return fmt.Errorf("server: %q: a URL like https://10.0.0.1:6443 expected", textfile.WithoutCredentials(c.Server))
	}
	a.address = []string{c.Server}
	a.tls = certs.Client{ServerName: c.ServerName, Insecure: c.Insecure}
	pem, err := inline("certificate-authority", c.AuthorityData, c.Authority)
	if err != nil {
		return err
	}
	if a.cluster = c.info(pem); pem != nil {
		if a.tls.Authorities, err = certs.Follow(c.authorities, a.logger, c.Authority); err != nil {
			return err
		}
	}
	if c.Proxy != "" {
		proxy, err := url.Parse(c.Proxy)
		if err != nil || proxy.Host == "" || !slices.Contains([]string{"http", "https", "socks5"}, proxy.Scheme) {
			return errors.New("proxy-url: a URL that begins with http://, https:// or socks5:// expected")
		}
		a.proxy = http.ProxyURL(proxy)
	}
	return nil
}

func (c *configCluster) authorities() (*x509.CertPool, error) {
	pem, err := inline("certificate-authority", c.AuthorityData, c.Authority)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, errors.New("certificate-authority holds no PEM certificate")
	}
	return pool, nil
}

// inline returns the text of a field that has it in base64, or else that of the
// file beside it. It returns nil if there is neither.
func inline(field, data, path string) ([]byte, error) {
	if data != "" {
		text, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(data), ""))
		if err != nil {
			return nil, fmt.Errorf("%s-data: not in base64", field)
		}
		return text, nil
	}
	if path == "" {
		return nil, nil
	}
	text, err := textfile.ReadPEM(path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", field, err)
	}
	return text, nil
}
