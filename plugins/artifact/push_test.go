package artifact_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/ociregistry"
	"github.com/edgecache/edgecache/plugins/artifact"
)

// Configurations have these digests, so a new release must give the same files the same one.
const sampleDigest = "sha256:93d96b39c550385112be3f6602e32eda5fa56bbf0cad933224e6f6c15aef7e9a"

func TestTheSameFilesHaveTheSameDigest(t *testing.T) {
	s := newSite(t)
	host := s.serve((&ociregistry.Registry{}).ServeHTTP)
	if got, want := s.push(sample(), host), "oci://"+host+"/plugins/p:1@"+sampleDigest; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// startDockerRegistry returns the host of a real registry with TLS and a password, and the
// folder of its files.
func (s *site) startDockerRegistry() (host, dir string) {
	program := testkit.Installed(s.t, "docker-registry", "usr", "bin", "docker-registry")
	host, dir = testkit.Address(s.t), s.t.TempDir()
	users := testkit.Files(s.t, "htpasswd", "ci:$2b$04$abcdefghijklmnopqrstuuSQyLzxZtaUFpi/q2P5wWap0qvqIvC5q\n") // bcrypt of the password
	config := testkit.Files(s.t, "config.yml", fmt.Sprintf(`version: 0.1
storage: {filesystem: {rootdirectory: %q}}
http: {addr: %q, tls: {certificate: %q, key: %q}}
auth: {htpasswd: {realm: plugins, path: %q}}
`, dir, host, s.authority.CertFile, s.authority.KeyFile, users))
	testkit.Start(s.t, program, "serve", config).Await("the registry listens", func() error {
		conn, err := net.Dial("tcp", host)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return host, dir
}

func TestAPluginGoesThroughARealRegistry(t *testing.T) {
	s := newSite(t)
	host, dir := s.startDockerRegistry()
	tagged := "oci://" + host + "/plugins/p:1"
	if _, err := artifact.Push(t.Context(), sample(), tagged, s.options); err == nil || !strings.Contains(err.Error(), "the server asks for a login") {
		t.Errorf("a push without a login: %v", err)
	}
	s.logIn(host, "ci:wrong-"+password)
	s.refuses(tagged, "valid credentials for this host expected")

	s.logIn(host, "ci:"+password)
	pinned := s.push(sample(), host)
	if want := tagged + "@" + sampleDigest; pinned != want {
		t.Errorf("%s, want %s", pinned, want)
	}
	if d, err := artifact.Pull(t.Context(), tagged, "", s.options); err != nil || d.Source != pinned {
		t.Errorf("the tag is %s, %v; want %s", d.Source, err, pinned)
	}
	next := artifact.Bundle{Module: []byte("the next module")}
	s.push(next, host)
	s.gets(tagged, next)
	s.gets(pinned, sample())
	s.refuses(tagged+"@"+ociregistry.Digest(nil), "the registry has no such name, tag or digest")

	hash := hashOf(sample().Module)
	if err := os.WriteFile(filepath.Join(dir, "docker/registry/v2/blobs/sha256", hash[:2], hash, "data"), []byte("MODULE"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.refuses(pinned, "the module has the digest")
	s.options.TLS.CA = ""
	s.refuses(pinned, "plugins.download.tls.ca")
}
