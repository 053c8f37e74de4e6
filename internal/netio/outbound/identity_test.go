package outbound_test

import (
	"os"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/a2a"
	"github.com/edgecache/edgecache/registry/consul"
	"github.com/edgecache/edgecache/registry/etcd"
	"github.com/edgecache/edgecache/registry/fetch"
	"github.com/edgecache/edgecache/registry/file"
	"github.com/edgecache/edgecache/registry/httpjson"
	"github.com/edgecache/edgecache/registry/kubernetes"
	"github.com/edgecache/edgecache/registry/mcp"
	"github.com/edgecache/edgecache/registry/nacos"
	"github.com/edgecache/edgecache/registry/redis"
	"github.com/edgecache/edgecache/registry/tools"
)

// inFolderWithFiles makes the test work where ca.pem, key.pem and secret are.
// Identities contain paths, so these must be the same in each run.
func inFolderWithFiles(t *testing.T) {
	t.Helper()
	ca := testkit.NewAuthority(t, "ca")
	t.Chdir(t.TempDir())
	for name, content := range map[string][]byte{"ca.pem": ca.CertPEM, "key.pem": ca.KeyPEM, "secret": []byte("from a file\n")} {
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// identityOf returns the identity of a source that was just made, or why there is
// no source.
func identityOf(s interface {
	Identity() string
	Close() error
}, err error) string {
	if err != nil {
		return err.Error()
	}
	defer s.Close()
	return s.Identity()
}

func toolsWith(s tools.Server, tls tools.TLS) tools.Options {
	o := tools.Defaults()
	o.Servers, o.TLS = []tools.Server{s}, tls
	return o
}

// Identities are on disk. With another one, a node must verify all entries after
// an upgrade, and a registry of type mcp is scanned again for hours. These values
// are those of release 0.2.
func TestIdentitiesAreThoseOfTheRelease(t *testing.T) {
	inFolderWithFiles(t)
	at, headers := registry.Strings{"https://127.0.0.1:1"}, map[string]string{"X-Key": "<k>"}
	tls := fetch.TLS{CA: "ca.pem", Cert: "ca.pem", Key: "key.pem", ServerName: "name"}
	agents, server := []a2a.Agent{{URL: at[0]}}, tools.Server{Name: "s", URL: at[0]}
	guarded := tools.Server{Name: "s", URL: at[0], TokenFile: "secret", Headers: headers}
	login := redis.Defaults()
	login.Address, login.Username, login.Password, login.TLS = registry.Strings{"127.0.0.1:1"}, "me", "pw", tls
	for _, c := range []struct{ name, want, got string }{
		{"a2a", "ed6ecc7600a9c21418c6a3974fd71e60", identityOf(a2a.New(a2a.Options{Agents: agents}))},
		{"a2a, tls", "a35dff738bfdde98251b628672f05acf", identityOf(a2a.New(a2a.Options{Catalogs: at, Allow: at, TLS: a2a.TLS{CA: "ca.pem"}, Documents: true}))},
		{"consul", "4026a8c9f925f1f0b79a852666a0b6f3", identityOf(consul.New(consul.Options{Address: at}))},
		{"consul, text", "f4c8cd509af93f4979358b318866251c", identityOf(consul.New(consul.Options{Address: at, Token: " t ", TLS: tls, Tags: []string{"a"}}))},
		{"consul, file", "6b55d510476f24cb889042e7d6242885", identityOf(consul.New(consul.Options{Address: at, TokenFile: "secret"}))},
		{"etcd", "30fd92c6434c326d073277fcb94b1d36", identityOf(etcd.New(etcd.Options{Address: at, Layout: "kratos"}))},
		{"etcd, login", "47848daebb4b9ce52b65df6deb5a823e", identityOf(etcd.New(etcd.Options{Address: at, Layout: "kratos", Username: "me", Password: "pw", TLS: tls}))},
		{"file", "file auto [\"/services.yaml\"]", identityOf(file.New(file.Options{Path: registry.Strings{"/services.yaml"}}))},
		{"httpjson", "357193764de40c29250897fb6dcc0e38", identityOf(httpjson.New(httpjson.Options{Address: at, List: "/", TokenFile: "secret"}))},
		{"httpjson, text", "36bdd4f2d6c4b176330e1370226b6af8", identityOf(httpjson.New(httpjson.Options{Address: at, Path: "/{name}", Token: "t", Headers: headers, TLS: tls}))},
		{"kubernetes", "71ffce404a29bb203ea682e4f976ee7f", identityOf(kubernetes.New(kubernetes.Options{Address: at, Token: "t", TLS: tls, Selector: "a=b"}))},
		{"mcp", "b45ecede78e32cb3dbfff95bebf7ff66", identityOf(mcp.New(mcp.Options{Address: at, TokenFile: "secret"}))},
		{"mcp, text", "75d67ac710ac734d15eddc987cae2f76", identityOf(mcp.New(mcp.Options{Address: at, Token: "t", Headers: headers, TLS: tls}))},
		{"nacos", "d2711360fe383094f62bb4caf5b654b6", identityOf(nacos.New(nacos.Options{Address: at}))},
		{"nacos, login", "d722262bb601e20c29a89cabc8a0a518", identityOf(nacos.New(nacos.Options{Address: at, Username: "me", PasswordFile: "secret", TLS: tls}))},
		{"redis", "ffe0b97caa3a745f5618342f40d40f80", identityOf(redis.New(login))},
		{"tools", "c04c821251c8a29b3913e69e41f72b9f", identityOf(tools.New(toolsWith(server, tools.TLS{})))},
		{"tools, tls", "1291abf7f4e513a91f9ae77782a9030c", identityOf(tools.New(toolsWith(guarded, tools.TLS{CA: "ca.pem"})))},
	} {
		if c.got != c.want {
			t.Errorf("%s: the identity is %q, want %q", c.name, c.got, c.want)
		}
	}
}
