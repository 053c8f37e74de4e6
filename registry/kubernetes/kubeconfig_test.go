package kubernetes_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/kubernetes"
	"github.com/edgecache/edgecache/registry/kubernetes/kubernetestest"
)

// files writes files into a new directory, and returns that.
func files(t testing.TB, nameAndText ...string) string {
	t.Helper()
	dir := t.TempDir()
	for i := 0; i < len(nameAndText); i += 2 {
		if err := os.WriteFile(filepath.Join(dir, nameAndText[i]), []byte(nameAndText[i+1]), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// configured returns a source that reads kubeconfigs, and nothing else.
func configured(t testing.TB, paths ...string) *kubernetes.Source {
	t.Helper()
	return open(t, kubernetes.Options{Name: "kube", Kubeconfig: paths})
}

func cluster(address string) string {
	return fmt.Sprintf("clusters: [{name: here, cluster: {server: %q}}]\ncontexts: [{name: main, context: {cluster: here, user: me}}]\n", address)
}

func TestEachWayToLogInWorks(t *testing.T) {
	api := start(t)
	api.Want("secret")
	api.Put(kubernetestest.Slices, "shop", "a", slice("web", 80, "10.0.0.1"))
	plugin := `#!/bin/sh
case $KUBERNETES_EXEC_INFO in *'"kind":"ExecCredential"'*) ;; *) echo "no info" >&2; exit 1 ;; esac
[ "$1 $SHAPE" = "get-token round" ] || { echo "wrong arguments" >&2; exit 1; }
echo '{"kind": "ExecCredential", "apiVersion": "client.authentication.k8s.io/v1", "status": {"token": "secret"}}'
`
	for name, user := range map[string]string{
		"token":       "{token: secret}",
		"OIDC":        "{auth-provider: {name: oidc, config: {client-id: a, id-token: secret}}}",
		"token file":  "{tokenFile: ./token}",
		"exec plugin": "{exec: {apiVersion: client.authentication.k8s.io/v1, command: ./plugin, args: [get-token], env: [{name: SHAPE, value: round}]}}",
	} {
		t.Run(name, func(t *testing.T) {
			dir := files(t, "token", "secret\n", "plugin", plugin,
				"config", "current-context: main\n"+cluster(api.Address())+"users: [{name: me, user: "+user+"}]\n")
			rec, err := lookup(t, configured(t, filepath.Join(dir, "config")), "shop/web")
			if err != nil || addresses(rec) != "10.0.0.1:80" {
				t.Errorf("got %v, %v", rec, err)
			}
		})
	}
}

// kubectl takes the first of two entries with the same name.
func TestSeveralFilesCountAsOne(t *testing.T) {
	api := start(t)
	api.Want("secret")
	api.Put(kubernetestest.Slices, "shop", "a", slice("web", 80, "10.0.0.1"))
	dir := files(t, "one", "users: [{name: me, user: {token: secret}}]\n",
		"two", "current-context: main\n"+cluster(api.Address())+"users: [{name: me, user: {token: other}}]\n")
	t.Setenv("KUBECONFIG", strings.Join([]string{dir + "/one", dir + "/missing", dir + "/two"}, string(filepath.ListSeparator)))
	if _, err := lookup(t, configured(t), "shop/web"); err != nil {
		t.Error(err)
	}
}

func TestRefusedCredentialsOfAPluginAreRenewed(t *testing.T) {
	api := start(t)
	api.Want("first")
	dir := files(t, "token", "first", "plugin", "#!/bin/sh\nprintf '{\"kind\": \"ExecCredential\", \"status\": {\"token\": \"%s\"}}' \"$(cat \"$(dirname \"$0\")/token\")\"\n",
		"config", "current-context: main\n"+cluster(api.Address())+"users: [{name: me, user: {exec: {apiVersion: client.authentication.k8s.io/v1beta1, command: ./plugin}}}]\n")
	s := configured(t, filepath.Join(dir, "config"))
	if names, err := s.List(t.Context()); err != nil || len(names) != 0 {
		t.Fatal(names, err)
	}
	api.Want("second")
	if err := os.WriteFile(filepath.Join(dir, "token"), []byte("second"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := s.List(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestATokenThatAPluginCannotRenewIsTriedUntilItIsRefused(t *testing.T) {
	api := start(t)
	api.Want("secret")
	const expired = `echo '{"kind": "ExecCredential", "status": {"token": "secret", "expirationTimestamp": "2020-01-01T00:00:00Z"}}'`
	dir := files(t, "plugin", "#!/bin/sh\nmkdir \"$0.ran\" || exit 1\n"+expired,
		"config", "current-context: main\n"+cluster(api.Address())+"users: [{name: me, user: {exec: {apiVersion: client.authentication.k8s.io/v1, command: ./plugin}}}]\n")
	s := configured(t, filepath.Join(dir, "config"))
	for range 2 {
		if _, err := s.List(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	api.Want("another")
	_, err := s.List(t.Context())
	fails(t, err, "the credential plugin", "exit status 1")
}

func TestAnEditedKubeconfigIsReadAfterARefusal(t *testing.T) {
	api, other := start(t), start(t)
	api.Want("second")
	path := filepath.Join(t.TempDir(), "config")
	edit := func(address, token string) {
		text := "current-context: main\n" + cluster(address) + "users: [{name: me, user: {token: " + token + "}}]\n"
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	edit(api.Address(), "first")
	s := configured(t, path)
	_, err := s.List(t.Context())
	fails(t, err, "Unauthorized")
	edit(other.Address(), "second") // another cluster needs a reload, which checks the held records
	_, err = s.List(t.Context())
	fails(t, err, "Unauthorized")
	edit(api.Address(), "second")
	if _, err := s.List(t.Context()); err != nil {
		t.Error(err)
	}
}

const printToken = `echo '{"kind": "ExecCredential", "status": {"token": "secret"}}'`

func TestAPluginBesideTheKubeconfigGetsTheExtensionOfTheCluster(t *testing.T) {
	api := start(t)
	api.Want("secret")
	extension := "extensions: [{name: client.authentication.k8s.io/exec, extension: {audience: a}}], server:"
	t.Chdir(files(t, "plugin", "#!/bin/sh\n"+`case $KUBERNETES_EXEC_INFO in *'"config":{"audience":"a"}'*) `+printToken+"; esac",
		"config", "current-context: main\n"+strings.Replace(cluster(api.Address()), "server:", extension, 1)+
			"users: [{name: me, user: {exec: {apiVersion: client.authentication.k8s.io/v1, command: ./plugin, provideClusterInfo: true}}}]\n"))
	if _, err := configured(t, "./config").List(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestASlowPluginOutlivesTheLookupThatStartedIt(t *testing.T) {
	t.Parallel()
	api := start(t)
	api.Want("secret")
	// A second run would fail, because the directory is there.
	dir := files(t, "plugin", "#!/bin/sh\nmkdir \"$0.began\" || exit 1\nuntil [ -e \"$0.go\" ]; do sleep 0.02; done\n"+printToken,
		"config", "current-context: main\n"+cluster(api.Address())+"users: [{name: me, user: {exec: {apiVersion: client.authentication.k8s.io/v1, command: ./plugin}}}]\n")
	s := configured(t, filepath.Join(dir, "config"))
	testkit.Until(t, "the plugin runs", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		defer cancel()
		_, err := s.Lookup(ctx, "shop/web", nil)
		fails(t, err, "the credential plugin", "it has not answered yet")
		_, err = os.Stat(filepath.Join(dir, "plugin.began"))
		return err == nil
	})
	if err := os.WriteFile(filepath.Join(dir, "plugin.go"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := s.List(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestTheAuthorityOfTheKubeconfigCounts(t *testing.T) {
	server := httptest.NewUnstartedServer(nil)
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // it would log the refused certificate
	server.StartTLS()
	defer server.Close()
	other := base64.StdEncoding.EncodeToString([]byte(otherAuthority))
	config := strings.Replace("current-context: main\n"+cluster(server.URL)+"users: [{name: me, user: {}}]\n", "server:", "certificate-authority-data: "+other+", server:", 1)
	_, err := lookup(t, configured(t, filepath.Join(files(t, "config", config), "config")), "shop/web")
	fails(t, err, "x509: certificate signed by unknown authority", "did not sign it")
}

func TestMistakesInAKubeconfigAreNamed(t *testing.T) {
	user := func(u string) string {
		return "current-context: main\n" + cluster("https://127.0.0.1:1") + "users: [{name: me, user: " + u + "}]\n"
	}
	for _, row := range []struct{ name, text, context, want string }{
		{"no YAML", "clusters: [", "", "line 1"},
		{"a no-break space", "kind: Config\ncurrent-context:\u00a0a\nusers: []\n", "", "line 2: U+00A0"},
		{"a comment in JSON", "{\n// ours\n\"current-context\": \"a\"}", "", "line 2: JSON has no comments"},
		{"no contexts", "clusters: []", "", "context: missing, and the kubeconfig has no current one"},
		{"unknown context", user("{}"), "other", `context: there is no "other"; one of ["main"] expected`},
		{"no user", "current-context: main\n" + cluster("https://127.0.0.1:1"), "", `names the user "me", which is missing`},
		{"no cluster", "current-context: c\ncontexts: [{name: c, context: {cluster: x}}]", "", `names the cluster "x", which is missing`},
		{"no server", "current-context: main\n" + cluster(""), "", "server: \"\": a URL like"},
		{"old provider", user("{auth-provider: {name: gcp}}"), "", `auth-provider "gcp" is not supported`},
		{"no token of OIDC", user("{auth-provider: {name: oidc}}"), "", "has no id-token"},
		{"impersonation", user("{as: root}"), "", "as is not supported"},
		{"interactive plugin", user("{exec: {apiVersion: client.authentication.k8s.io/v1, command: x, interactiveMode: Always}}"), "", "asks at a terminal"},
		{"old plugin", user("{exec: {apiVersion: client.authentication.k8s.io/v1alpha1, command: x}}"), "", "v1beta1 expected"},
		{"bad certificate", user("{client-certificate-data: '!'}"), "", "client-certificate-data: not in base64"},
		{"missing token file", user("{tokenFile: ./none}"), "", "none: no such file"},
		{"no proxy", strings.Replace(user("{}"), "server:", "proxy-url: 'ftp://x', server:", 1), "", "proxy-url: a URL that begins with"},
	} {
		t.Run(row.name, func(t *testing.T) {
			path := filepath.Join(files(t, "config", row.text), "config")
			err := kubernetes.Options{Kubeconfig: registry.Strings{path}, Context: row.context}.Validate()
			if err == nil || !strings.Contains(err.Error(), row.want) {
				t.Errorf("got %v, want %q in it", err, row.want)
			}
		})
	}
}

func TestAPluginThatFailsIsQuoted(t *testing.T) {
	for script, want := range map[string]string{
		"#!/bin/sh\necho 'log in first' >&2; exit 3\n":                  "exit status 3: log in first",
		"#!/bin/sh\necho hello\n":                                       "it does not print JSON",
		"#!/bin/sh\necho '{\"kind\": \"ExecCredential\"}'\n":            "with a status",
		"#!/bin/sh\nexec head -c 3000000 /dev/zero\n":                   "more than 1048576 bytes",
		"#!/bin/sh\necho '{\"kind\":\"ExecCredential\",\"status\":{}}'": "neither a token nor a client certificate",
	} {
		dir := files(t, "plugin", script, "config", "current-context: main\n"+cluster("http://127.0.0.1:1")+
			"users: [{name: me, user: {exec: {apiVersion: client.authentication.k8s.io/v1, command: ./plugin}}}]\n")
		_, err := lookup(t, configured(t, filepath.Join(dir, "config")), "shop/web")
		fails(t, err, "the credential plugin", want)
	}
	dir := files(t, "config", "current-context: main\n"+cluster("http://127.0.0.1:1")+
		"users: [{name: me, user: {exec: {apiVersion: client.authentication.k8s.io/v1, command: edgecache-no-such-plugin, installHint: get it there}}}]\n")
	_, err := lookup(t, configured(t, filepath.Join(dir, "config")), "shop/web")
	fails(t, err, "it is not installed here; get it there")
}

// otherAuthority signed nothing in these tests.
const otherAuthority = `-----BEGIN CERTIFICATE-----
MIIBdjCCAR2gAwIBAgIUUxo4xDpED8CTDkGI2OzRPugPEp8wCgYIKoZIzj0EAwIw
EDEOMAwGA1UEAwwFb3RoZXIwIBcNMjYxMjIzMTk1MjM3WhgPMjEyNjExMjkxOTUy
MzdaMBAxDjAMBgNVBAMMBW90aGVyMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE
h83QlA4PXx0pErC23DwomToHfKk8eCPaAz9YpYBHcFQdowI/jgsFVSoF+4COBVZC
/8E5FIaQUNjgYs+5bZDff6NTMFEwHQYDVR0OBBYEFH3GWGrUkXks+nTibgjuWP1M
QCEvMB8GA1UdIwQYMBaAFH3GWGrUkXks+nTibgjuWP1MQCEvMA8GA1UdEwEB/wQF
MAMBAf8wCgYIKoZIzj0EAwIDRwAwRAIgKrvzC7zTtk7H027F3A5PbEP1mWwpQt4a
pZn4y+6Vo6kCID3X1eUS3vRNnDa9eE5/61Ummu6jzvxu9rqAyPVTp0MY
-----END CERTIFICATE-----
`
