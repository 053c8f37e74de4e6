package kubernetes

import (
	"cmp"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/edgecache/edgecache/internal/netio/certs"
)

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
	AuthProvider    *configProvider `yaml:"auth-provider"`
}

// A configProvider is the old way to name a source of tokens. Since Kubernetes 1.26,
// kubectl has only oidc.
type configProvider struct {
	Name   string
	Config struct {
		IDToken string `yaml:"id-token"`
	}
}

// token returns the token that kubectl got last. The source does not renew it,
// because the issuer may then revoke the refresh token that kubectl has.
func (p *configProvider) token() (string, error) {
	switch {
	case p == nil:
		return "", nil
	case p.Name != "oidc":
		return "", fmt.Errorf("auth-provider %q is not supported, nor is it by kubectl from 1.26 on; use exec", p.Name)
	case p.Config.IDToken == "":
		return "", errors.New("auth-provider oidc has no id-token, and edgecache does not get one; run kubectl once, or use exec")
	}
	return p.Config.IDToken, nil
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

func (u *configUser) certificate() (*tls.Certificate, error) {
	cert, err := inline("client-certificate", u.CertificateData, u.Certificate)
	if err != nil {
		return nil, err
	}
	key, err := inline("client-key", u.KeyData, u.Key)
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, fmt.Errorf("client-certificate: %w", err)
	}
	return &pair, nil
}

func (u *configUser) apply(a *access) error {
	if u.As != "" {
		return errors.New("as is not supported; use the credentials of a user who may read EndpointSlices")
	}
	provided, err := u.AuthProvider.token()
	if err != nil {
		return err
	}
	if cmp.Or(u.Certificate, u.CertificateData, u.Key, u.KeyData) != "" {
		if a.tls.Certificate, err = certs.Follow(u.certificate, a.logger, u.Certificate, u.Key); err != nil {
			return err
		}
	}
	key := "kubeconfig: token"
	if u.TokenFile != "" {
		key += "File"
	}
	a.login = &login{token: tokenOf(key, cmp.Or(u.Token, provided), u.TokenFile), user: u.Username, password: u.Password}
	if u.Exec == nil || u.Token != "" || u.TokenFile != "" {
		return nil
	}
	if a.login.plugin, err = u.Exec.plugin(a); err == nil {
		a.tls.GetCertificate = a.login.plugin.certificate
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
	p := &plugin{command: e.Command, args: e.Args, version: e.APIVersion, hint: e.InstallHint}
	for _, v := range e.Env {
		p.env = append(p.env, v.Name+"="+v.Value)
	}
	if e.ProvideClusterInfo {
		info, err := json.Marshal(a.cluster)
		if err != nil {
			return nil, err
		}
		p.cluster = info
	}
	return p, nil
}
