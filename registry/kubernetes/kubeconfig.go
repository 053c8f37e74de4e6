package kubernetes

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"github.com/edgecache/edgecache/textfile"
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
}

type configUser struct {
	Certificate     string `yaml:"client-certificate"`
	CertificateData string `yaml:"client-certificate-data"`
	Key             string `yaml:"client-key"`
	KeyData         string `yaml:"client-key-data"`
	Token           string
	TokenFile       string `yaml:"tokenFile"`
	Username        string
	Password        string
	As              string
	Exec            *configExec
	AuthProvider    any `yaml:"auth-provider"`
}

type configExec struct {
	APIVersion         string `yaml:"apiVersion"`
	Command            string
	Args               []string
	Env                []struct{ Name, Value string }
	InstallHint        string `yaml:"installHint"`
	InteractiveMode    string `yaml:"interactiveMode"`
	ProvideClusterInfo bool   `yaml:"provideClusterInfo"`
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
func readKubeconfig(paths []string, context string) (*access, error) {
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
	a, err := all.access(context)
	if err != nil {
		return nil, fmt.Errorf("%w (in %s)", err, where)
	}
	a.origin = "the kubeconfig " + where
	return a, nil
}

// parseKubeconfig reads one file. Paths in it are relative to its directory.
func parseKubeconfig(path string) (*kubeconfig, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	k := &kubeconfig{}
	if err := yaml.Unmarshal(text, k); err != nil {
		var at yaml.Error
		if errors.As(err, &at) { // the full text would quote the file, which has secrets
			return nil, fmt.Errorf("%s: line %d: %s", path, at.GetToken().Position.Line, at.GetMessage())
		}
		return nil, fmt.Errorf("%s is no kubeconfig", path)
	}
	beside := func(name *string) {
		if *name != "" && !filepath.IsAbs(*name) {
			*name = filepath.Join(filepath.Dir(path), *name)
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
func (k *kubeconfig) access(name string) (*access, error) {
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
	a := &access{namespace: context.Namespace, login: &login{}}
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
	a.tls = &tls.Config{MinVersion: tls.VersionTLS12, ServerName: c.ServerName, InsecureSkipVerify: c.Insecure}
	pem, err := inline("certificate-authority", c.AuthorityData, c.Authority)
	if err != nil {
		return err
	}
	if a.authorities = pem; pem != nil {
		a.tls.RootCAs = x509.NewCertPool()
		if !a.tls.RootCAs.AppendCertsFromPEM(pem) {
			return errors.New("certificate-authority holds no PEM certificate")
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

// certificate returns the user's client certificate, or nil if there is none.
func (u *configUser) certificate() (*tls.Certificate, error) {
	cert, err := inline("client-certificate", u.CertificateData, u.Certificate)
	if err != nil {
		return nil, err
	}
	key, err := inline("client-key", u.KeyData, u.Key)
	if err != nil || cert == nil && key == nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, fmt.Errorf("client-certificate: %w", err)
	}
	return &pair, nil
}

func (u *configUser) apply(a *access) error {
	switch {
	case u.AuthProvider != nil:
		return errors.New("auth-provider is not supported, nor is it by kubectl from 1.26 on; use exec")
	case u.As != "":
		return errors.New("as is not supported; use the credentials of a user who may read EndpointSlices")
	}
	pair, err := u.certificate()
	if err != nil {
		return err
	}
	if pair != nil {
		a.tls.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return u.certificate() }
	}
	key := "kubeconfig: token"
	if u.TokenFile != "" {
		key += "File"
	}
	a.login = &login{token: tokenOf(key, u.Token, u.TokenFile), user: u.Username, password: u.Password}
	if u.Exec == nil || u.Token != "" || u.TokenFile != "" {
		return nil
	}
	if a.login.plugin, err = u.Exec.plugin(a); err == nil && pair == nil {
		a.tls.GetClientCertificate = a.login.plugin.certificate
	}
	return err
}

func (e *configExec) plugin(a *access) (*plugin, error) {
	const api = "client.authentication.k8s.io/"
	switch {
	case e.Command == "":
		return nil, errors.New("exec: command is missing")
	case e.APIVersion != api+"v1" && e.APIVersion != api+"v1beta1":
		return nil, fmt.Errorf("exec: apiVersion %q: %sv1 or %sv1beta1 expected", e.APIVersion, api, api)
	case e.InteractiveMode == "Always":
		return nil, errors.New("exec: the plugin always asks at a terminal, which a node does not have; use another user")
	}
	p := &plugin{turn: make(chan struct{}, 1), command: e.Command, args: e.Args, version: e.APIVersion, hint: e.InstallHint}
	for _, v := range e.Env {
		p.env = append(p.env, v.Name+"="+v.Value)
	}
	if e.ProvideClusterInfo {
		info, err := json.Marshal(map[string]any{"server": a.address[0], "certificate-authority-data": a.authorities,
			"tls-server-name": a.tls.ServerName, "insecure-skip-tls-verify": a.tls.InsecureSkipVerify})
		if err != nil {
			return nil, err
		}
		p.cluster = info
	}
	return p, nil
}
