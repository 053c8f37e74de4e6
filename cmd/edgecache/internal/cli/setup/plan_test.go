package setup_test

import (
	"crypto/tls"
	"crypto/x509"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/internal/base/textfile"
)

func plan(role setup.Role, hosts ...string) setup.Plan {
	return setup.Plan{Role: role, Hosts: hosts, Port: setup.DefaultPort, Validity: setup.DefaultValidity, Tokens: laterTokens, Quote: filepath.ToSlash}
}

// laterTokens are those of members that have revoked the token client, and have two
// new ones.
func laterTokens(c setup.Cluster) (setup.Tokens, error) {
	leaf, err := textfile.ReadSecret(filepath.Join(filepath.Dir(c.CAFile), "leaf.token"))
	read := []string{"read"}
	return setup.Tokens{
		HTTP: []setup.Token{{Name: "leaf", SHA256: setup.Hash(leaf), Scopes: read}, {Name: "branch", SHA256: "b0", Scopes: read},
			{Name: "team", SHA256: "7e", Scopes: read, Read: []string{"*/team-*"}}},
		Admin:  []setup.Token{{Name: "admin", SHA256: setup.Hash(c.AdminToken), Scopes: []string{"admin"}}},
		Leaves: []string{"leaf", "branch"},
	}, err
}

func below(p setup.Plan, parents ...string) setup.Plan {
	p.Parents = parents
	return p
}

// written returns a new directory with the folders of some plans.
func written(t *testing.T, plans ...setup.Plan) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "cluster")
	for _, p := range plans {
		if _, err := p.Write(dir); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// contents returns all files and folders in a directory, and checks that they are
// private.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	found := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has the mode %v", path, info.Mode())
		}
		text, _ := os.ReadFile(filepath.Join(dir, path)) // none for a folder
		found[path] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// verify checks a certificate as the owner of a file of authorities would.
func verify(t *testing.T, cert, key, ca string, o x509.VerifyOptions) error {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	if o.Roots, err = textfile.ReadAuthorities(ca); err != nil {
		t.Fatal(err)
	}
	if o.Intermediates, err = textfile.ReadAuthorities(cert); err != nil {
		t.Fatal(err)
	}
	_, err = pair.Leaf.Verify(o)
	return err
}

func TestEachHostHasACertificateForItsNameOrAddress(t *testing.T) {
	t.Chdir(written(t, plan(setup.Member, "Edge-1.Example.", "10.0.0.2"), plan(setup.Member, "[fd00::3]"), plan(setup.Member, "::1")))
	for folder, host := range map[string]string{"edge-1.example": "edge-1.example", "10.0.0.2": "10.0.0.2", "fd00--3": "fd00::3", "0--1": "::1"} {
		cert, key := folder+"/node.pem", folder+"/node.key"
		if err := verify(t, cert, key, "operator/ca.pem", x509.VerifyOptions{DNSName: host}); err != nil {
			t.Errorf("a client of %s: %v", host, err)
		}
		if err := verify(t, cert, key, "10.0.0.2/members-ca.pem", x509.VerifyOptions{KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}); err != nil {
			t.Errorf("a member that %s dials: %v", host, err)
		}
		if verify(t, cert, key, "operator/ca.pem", x509.VerifyOptions{DNSName: "other.example"}) == nil {
			t.Errorf("%s passes as another host", host)
		}
	}
}

func TestAParentPassesAsNoMember(t *testing.T) {
	t.Chdir(written(t, plan(setup.Member, "edge-1"), plan(setup.Parent, "site-1")))
	check := func(ca string, use x509.ExtKeyUsage) error {
		return verify(t, "site-1/node.pem", "site-1/node.key", ca, x509.VerifyOptions{DNSName: "site-1", KeyUsages: []x509.ExtKeyUsage{use}})
	}
	if err := check("operator/ca.pem", x509.ExtKeyUsageServerAuth); err != nil {
		t.Errorf("its leaves refuse it: %v", err)
	}
	if check("operator/ca.pem", x509.ExtKeyUsageClientAuth) == nil {
		t.Error("it passes as a client")
	}
	if check("edge-1/members-ca.pem", x509.ExtKeyUsageAny) == nil {
		t.Error("a member that dials it takes it for a member")
	}
}

func TestAFolderHasOnlyTheSecretsOfItsRole(t *testing.T) {
	all := contents(t, written(t, plan(setup.Member, "member"), plan(setup.Parent, "parent"), plan(setup.Leaf, "leaf")))
	for folder, want := range map[string]string{"member": "admin.token cluster.key", "parent": "leaf.token", "leaf": "leaf.token"} {
		var text strings.Builder
		for path, content := range all {
			if strings.HasPrefix(path, folder+"/") {
				text.WriteString(content)
			}
		}
		has := slices.DeleteFunc(strings.Fields("admin.token ca.key client.token cluster.key leaf.token members-ca.key"), func(secret string) bool {
			return !strings.Contains(text.String(), strings.TrimSpace(all["operator/"+secret]))
		})
		if got := strings.Join(has, " "); got != want {
			t.Errorf("the folder of a %s has the operator's %s, want %s", folder, got, want)
		}
	}
}

func TestALaterMemberBeginsNoClusterOfItsOwn(t *testing.T) {
	all := contents(t, written(t, plan(setup.Member, "a"), plan(setup.Member, "b", "c")))
	for folder, want := range map[string]string{"a": "expect: 1 ", "b": "expect: 2 "} {
		if config := all[folder+"/edgecache.yaml"]; !strings.Contains(config, "join: [\"a:7402\"]\n  "+want) {
			t.Errorf("%s has\n%s", folder, config)
		}
	}
}

func TestEachNodeAcceptsOnlyTheTokensThatAreMeantForIt(t *testing.T) {
	dir := written(t, plan(setup.Member, "first"), plan(setup.Member, "later"), plan(setup.Parent, "a1", "a2"), plan(setup.Parent, "b"),
		plan(setup.Leaf, "branches"), below(plan(setup.Leaf, "shops-a"), "a1", "A2:7402"), below(plan(setup.Leaf, "shops-b"), "b"))
	all := contents(t, dir)
	hash := func(file string) string { return setup.Hash(strings.TrimSpace(all[file])) }
	for token, want := range map[string]string{
		hash("operator/client.token"): "first", hash("operator/admin.token"): "first later", `"b0"`: "later", `read: ["*/team-*"]`: "later a1 a2 b",
		hash("branches/leaf.token"): "first later", hash("b/leaf.token"): "first later",
		hash("shops-a/leaf.token"): "a1 a2", hash("shops-b/leaf.token"): "b",
	} {
		got := slices.DeleteFunc(strings.Fields("first later a1 a2 b"), func(node string) bool { return !strings.Contains(all[node+"/edgecache.yaml"], token) })
		if strings.Join(got, " ") != want {
			t.Errorf("%v accept %s, want %s", got, token, want)
		}
	}
	if _, err := below(plan(setup.Leaf, "both"), "a1", "b").Write(dir); err == nil || !strings.Contains(err.Error(), "different tokens") {
		t.Errorf("a leaf of two sites: %v", err)
	}
}

func TestLaterMembersTrustTheProxiesOfTheFirstAndAParentOnlyItsOwn(t *testing.T) {
	trusting := func(p setup.Plan, proxies ...string) setup.Plan { p.TrustedProxies = proxies; return p }
	files := contents(t, written(t, trusting(plan(setup.Member, "first"), "10.0.0.1", "10.20.0.0/16"), plan(setup.Member, "later"),
		trusting(plan(setup.Member, "other"), "10.0.0.2"), plan(setup.Parent, "site"), trusting(plan(setup.Parent, "shop"), "10.30.0.0/24")))
	for host, want := range map[string]string{
		"first": `["10.0.0.1", "10.20.0.0/16"]`,
		"later": `["10.0.0.1", "10.20.0.0/16"]`,
		"other": `["10.0.0.2"]`,
		"site":  "",
		"shop":  `["10.30.0.0/24"]`,
	} {
		_, rest, _ := strings.Cut(files[host+"/edgecache.yaml"], "  trusted_proxies: ")
		if got, _, _ := strings.Cut(rest, "\n"); got != want {
			t.Errorf("%s trusts %s, want %s", host, got, want)
		}
	}
}

func TestAWrongPlanChangesNothing(t *testing.T) {
	dir := written(t, plan(setup.Member, "a"))
	before := contents(t, dir)
	with := func(p setup.Plan, change func(*setup.Plan)) setup.Plan { change(&p); return p }
	for want, p := range map[string]setup.Plan{
		"never overwrites":           plan(setup.Member, "b", "a"),
		"would both be the node b":   plan(setup.Member, "b", "B."),
		"--port sets":                plan(setup.Member, "b:7400"),
		`"../b": a host name`:        plan(setup.Member, "../b"),
		`"10.0.0.256": a host name`:  plan(setup.Member, "10.0.0.256"),
		`"": a host name`:            plan(setup.Member, ""),
		"other nodes reach the host": plan(setup.Member, "0.0.0.0"),
		"your own folder":            plan(setup.Member, "operator"),
		"or for none":                plan(setup.Member, "b", "127.0.0.2"),
		"member, leaf or parent":     plan("boss", "b"),
		"1 to 65532":                 with(plan(setup.Member, "b"), func(p *setup.Plan) { p.Port = 65533 }),
		`"lb": an address`:           with(plan(setup.Member, "b"), func(p *setup.Plan) { p.TrustedProxies = []string{"lb"} }),
		"is for members and parents": with(plan(setup.Leaf, "b"), func(p *setup.Plan) { p.TrustedProxies = []string{"10.0.0.1"} }),
		"has no --parent":            with(plan(setup.Member, "b"), func(p *setup.Plan) { p.Parents = []string{"a"} }),
		"its own parent":             with(plan(setup.Parent, "b"), func(p *setup.Plan) { p.Parents = []string{"b"} }),
		"HOST:PORT expected":         with(plan(setup.Leaf, "b"), func(p *setup.Plan) { p.Parents = []string{"a:x"} }),
		"fewer --days":               with(plan(setup.Member, "b"), func(p *setup.Plan) { p.Validity *= 11 }),
		"rename yours":               with(plan(setup.Member, "b"), func(p *setup.Plan) { p.Shared = setup.Files{"ca.pem": nil} }),
		"invalid argument":           with(plan(setup.Member, "b", "c"), func(p *setup.Plan) { p.Shared = setup.Files{"x\x00": nil} }), // writing fails halfway
	} {
		if _, err := p.Write(dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", p, err, want)
		}
		if !maps.Equal(before, contents(t, dir)) {
			t.Fatalf("%+v has changed the directory", p)
		}
	}
}

func TestAFailureLeavesNoDirectory(t *testing.T) {
	halfway := plan(setup.Member, "a")
	halfway.Shared = setup.Files{"x\x00": nil}
	for _, p := range []setup.Plan{halfway, plan(setup.Leaf, "without-a-cluster")} {
		dir := filepath.Join(t.TempDir(), "cluster")
		if _, err := p.Write(dir); err == nil {
			t.Errorf("%+v is written", p)
		}
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("%+v leaves %v", p, contents(t, dir))
		}
	}
}
