package deploy_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/edgecache/edgecache/registry/registrytest"
)

var update = flag.Bool("update", false, "write the manifests anew from the chart")

// render returns what the chart makes of some values, or what Helm says against them.
func render(t *testing.T, args ...string) (manifests string, err error) {
	t.Helper()
	return renderRelease(t, "edgecache", args...)
}

func renderRelease(t *testing.T, release string, args ...string) (manifests string, err error) {
	t.Helper()
	return runHelm(t, append([]string{"template", release, "chart", "--namespace", "default", "--kube-version", "1.34.0"}, args...)...)
}

func runHelm(t *testing.T, args ...string) (output string, err error) {
	t.Helper()
	helm := exec.Command(filepath.Join(registrytest.Installed(t, "helm"), "bin/helm"), args...)
	home := t.TempDir() // Helm must not read the user's plugins and clusters
	helm.Env = []string{"HOME=" + home, "KUBECONFIG=" + filepath.Join(home, "none")}
	var out, errs bytes.Buffer
	helm.Stdout, helm.Stderr = &out, &errs
	if err := helm.Run(); err != nil {
		return "", fmt.Errorf("%w: %s", err, errs.String())
	}
	return out.String(), nil
}

func TestThePlainManifestsAreWhatTheChartRenders(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"StatefulSet", "DaemonSet"} {
		want, err := render(t, "--set", "kind="+kind)
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join("kubernetes", strings.ToLower(kind)+".yaml")
		if *update {
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := os.ReadFile(path); err != nil || string(got) != want {
			t.Errorf("%s is not what the chart renders: run `go test ./deploy -update` (%v)", path, err)
		}
	}
}

func TestTheChartRefusesValuesThatCannotWork(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ value, want string }{
		{`replica=3`, "additional properties 'replica' not allowed"},
		{`replicas="three"`, "at '/replicas': got string, want integer"},
		{`kind="Deployment"`, "value must be one of 'StatefulSet', 'DaemonSet'"},
		{`storage.size="8GB"`, "at '/storage/size': '8GB' does not match"},
		{`config.registries=[]`, "at '/config/registries': minItems: got 0, want 1"},
		{`config.http.listen=":80"`, "config.http.listen: the chart sets this key, so leave it out"},
		{`pod.volumes=[]`, "pod.volumes: the chart sets this field, so leave it out"},
		{`mounts=[{"name": "data", "secret": {"secretName": "a"}}]`, "mounts: data: the chart has a volume of this name"},
		{`leaves={"enabled": true, "tokenSecret": "a", "tlsSecret": "b"},config.http.tokens=[{"name": "app"}, {"name": "site"}]`, "name its token in config.leaves.tokens"},
		{`leaves.enabled=true`, "set leaves.tokenSecret, that token in config.http.tokens, and leaves.tlsSecret"},
		{`config.registries=[{"name": "npm", "type": "http", "listen": "127.0.0.1:8081"}]`, `mirror npm: listen: a port that other pods reach expected, as in ":8081"`},
		{`config.registries=[{"name": "npm", "type": "http", "listen": ":7400"}]`, "mirror npm: listen: the node has the ports 7400 to 7403"},
		{`config.cahce={}`, "cahce"},
		{`image.tag=0.10`, "at '/image/tag': got number"},
		{`image.tags="1"`, "additional properties 'tags' not allowed"},
		{`service.type="Ingress"`, "value must be one of 'ClusterIP', 'NodePort', 'LoadBalancer'"},
		{`env=[{"name": "EDGECACHE_NODE_NAME", "value": "a"}]`, "env: EDGECACHE_NODE_NAME: the chart sets this variable"},
		{`podLabels={"app.kubernetes.io/name": "a"}`, "the chart finds its pods by this label"},
		{`podAnnotations={"checksum/config": "a"}`, "the chart sets this annotation"},
		{`admin=true`, "set tlsSecret and config.admin.tokens, or config.admin.insecure: true"},
	} {
		if _, err := render(t, "--set-json", row.value); err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: got %v, want %q", row.value, err, row.want)
		}
	}
}

// valueNames returns the names of all values of the chart. Values that are free in
// form, such as config, count as one.
func valueNames(t *testing.T) (names []string) {
	t.Helper()
	text, err := os.ReadFile("chart/values.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var values map[string]any
	if err := yaml.Unmarshal(text, &values); err != nil {
		t.Fatal(err)
	}
	for name, value := range values {
		inner, _ := value.(map[string]any)
		if len(inner) == 0 || name == "config" || name == "resources" {
			names = append(names, name)
			continue
		}
		for key := range inner {
			names = append(names, name+"."+key)
		}
	}
	return names
}

func TestTheManualHasEachValueOfTheChart(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../docs/operate/deploy.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(text), "| value | default | meaning |\n")
	table, _, _ = strings.Cut(table, "\n\n")
	names := valueNames(t)
	for _, name := range names {
		if strings.Count(table, "\n| `"+name+"` |") != 1 {
			t.Errorf("docs/operate/deploy.md must have %s once", name)
		}
	}
	if rows := strings.Count(table, "\n| "); rows != len(names) {
		t.Errorf("docs/operate/deploy.md has %d values, the chart %d", rows, len(names))
	}
}

// An object is one of Kubernetes.
type object struct {
	Kind     string
	Metadata struct{ Name string }
	JSON     json.RawMessage `json:"-"`
}

// objects returns the objects of some manifests, in their order.
func objects(t *testing.T, manifests string) (list []object) {
	t.Helper()
	for document := range strings.SplitSeq("\n"+manifests, "\n---\n") {
		if strings.TrimSpace(document) == "" {
			continue
		}
		data, err := yaml.YAMLToJSON([]byte(document))
		if err != nil {
			t.Fatalf("%v\n%s", err, document)
		}
		o := object{JSON: data}
		if err := json.Unmarshal(data, &o); err != nil {
			t.Fatal(err)
		}
		list = append(list, o)
	}
	return list
}

func TestOnlyAStatefulSetHasADisruptionBudget(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]bool{"StatefulSet": true, "DaemonSet": false} {
		manifests, err := render(t, "--set", "kind="+kind)
		if err != nil {
			t.Fatal(err)
		}
		got := slices.ContainsFunc(objects(t, manifests), func(o object) bool { return o.Kind == "PodDisruptionBudget" })
		if got != want {
			t.Errorf("%s: a budget: %t, want %t", kind, got, want)
		}
	}
}

// A node that drains says that it is not ready. Kubernetes asks it all the same
// if it is the only one for a client, until the probe has failed often enough.
func TestTheOnlyNodeOfAClientIsAskedUntilItEnds(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		values string
		drain  int
	}{
		{"kind=DaemonSet", 0},
		{"kind=DaemonSet", 10},
		{"kind=DaemonSet", 61},
		{"replicas=1", 10},
	} {
		manifests, err := render(t, "--set", row.values, "--set", fmt.Sprint("drainSeconds=", row.drain))
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range objects(t, manifests) {
			if o.Kind != "DaemonSet" && o.Kind != "StatefulSet" {
				continue
			}
			var set struct {
				Spec struct {
					Template struct {
						Spec struct {
							Containers []struct {
								ReadinessProbe struct{ PeriodSeconds, FailureThreshold int }
							}
						}
					}
				}
			}
			if err := json.Unmarshal(o.JSON, &set); err != nil {
				t.Fatal(err)
			}
			probe := set.Spec.Template.Spec.Containers[0].ReadinessProbe
			if unready := (probe.FailureThreshold - 1) * probe.PeriodSeconds; unready < row.drain {
				t.Errorf("%s: a node that drains for %d s is not asked any more after %d s", row.values, row.drain, unready)
			}
		}
	}
}

func TestTheChartShowsAndGrantsNoMoreThanItMust(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ config, want, not string }{
		{`{"registries":[{"name":"k","type":"kubernetes","namespaces":["shop","pay"]},{"name":"l","type":"kubernetes","namespaces":"shop"}]}`,
			"ConfigMap Role Role RoleBinding RoleBinding", "ClusterRole"},
		{`{"registries":[{"name":"k","type":"kubernetes","namespaces":["shop"]},{"name":"l","type":"kubernetes"}]}`,
			"ClusterRole ClusterRoleBinding ConfigMap", "kind: Role"},
		{`{"registries":[{"name":"r","type":"redis","password":"made-up"}]}`, "Secret", "configMap"},
		{`{"registries":[{"name":"r","type":"redis"}],"feeds":[{"name":"n","type":"nats","address":["app:made-up@nats:4222"]}]}`, "Secret", "configMap"},
		{`{"registries":[{"name":"r","type":"redis","password_file":"/etc/edgecache/redis/password"}]}`, "ConfigMap", "stringData"},
	} {
		manifests, err := render(t, "--set-json", "config="+row.config)
		if err != nil {
			t.Fatal(err)
		}
		var kinds []string
		for _, o := range objects(t, manifests) {
			if strings.Contains(o.Kind, "Role") || o.Kind == "ConfigMap" || o.Kind == "Secret" {
				kinds = append(kinds, o.Kind)
			}
		}
		if slices.Sort(kinds); strings.Join(kinds, " ") != row.want || strings.Contains(manifests, row.not) {
			t.Errorf("%s: %v, want %s and no %s", row.config, kinds, row.want, row.not)
		}
	}
}

// withMirrors has three mirrors on members and leaves, of which the first and the last share a port.
var withMirrors = []string{
	"--set-json", `config.registries=[{"name": "npm", "type": "http", "address": "http://npm", "listen": ":8081"},
		{"name": "pypi", "type": "http", "address": "http://pypi", "listen": ":8083"},
		{"name": "apt", "type": "http", "address": "http://apt", "listen": ":8081", "server_names": ["apt.example"]}]`,
	"--set-json", `leaves.config.mirrors=[{"name": "npm", "listen": ":8082"}, {"name": "pypi", "listen": ":8084"}, {"name": "apt", "listen": ":8082"}]`,
}

func TestEachListOfPortsHasThePortOfAMirrorOnce(t *testing.T) {
	t.Parallel()
	manifests, err := render(t, slices.Concat(withMirrors, withLeaves)...)
	if err != nil {
		t.Fatal(err)
	}
	for _, port := range []string{"8081", "8082", "8083", "8084"} {
		for _, entry := range []string{"{name: mirror-N, port: N, targetPort: mirror-N}", "{name: mirror-N, containerPort: N}", "{port: mirror-N}"} {
			want := strings.ReplaceAll(entry, "N", port)
			if count := strings.Count(manifests, want); count != 1 {
				t.Errorf("the manifests have %s %d times, want once", want, count)
			}
		}
	}
}

// withSites has two sites on the usual ports, and a mirror that is no site.
var withSites = []string{
	"--set-json", `config.registries=[{"name": "shop", "type": "http", "address": "http://shop", "domains": ["shop.example"]},
		{"name": "blog", "type": "http", "address": "http://blog", "domains": ["blog.example"]},
		{"name": "npm", "type": "http", "address": "http://npm", "listen": ":8081"}]`,
	"--set", "config.acme.directory=https://127.0.0.1:1/dir",
}

func TestOnlyThePortsOfSitesAreOpenToAll(t *testing.T) {
	t.Parallel()
	manifests, err := render(t, append([]string{"--set", "networkPolicy.clients[0].ipBlock.cidr=10.0.0.0/8"}, withSites...)...)
	if err != nil {
		t.Fatal(err)
	}
	_, service, _ := strings.Cut(manifests, "name: edgecache-sites\n")
	service, _, _ = strings.Cut(service, "---")
	const ports = "  ports:\n    - {name: mirror-443, port: 443, targetPort: mirror-443}\n    - {name: mirror-80, port: 80, targetPort: mirror-80}"
	if !strings.Contains(service, "type: LoadBalancer") || !strings.HasSuffix(strings.TrimSpace(service), ports) || strings.Count(manifests, "LoadBalancer") != 1 {
		t.Errorf("the Service of the sites is:\n%s", service)
	}
	for _, want := range []string{
		`sysctls: [{name: net.ipv4.ip_unprivileged_port_start, value: "80"}]`,
		"    - ports:\n        - {port: mirror-443}\n        - {port: mirror-80}\n    - ports:",
	} {
		if !strings.Contains(manifests, want) {
			t.Errorf("the manifests lack %q", want)
		}
	}
	if _, err := render(t, append([]string{"--set", "kind=DaemonSet"}, withSites...)...); err == nil || !strings.Contains(err.Error(), "set listen_tls") {
		t.Errorf("in a DaemonSet: %v", err)
	}
}

func TestAMirrorCannotHaveAPortOfDNS(t *testing.T) {
	t.Parallel()
	for _, port := range []string{"53", "7453"} {
		mirror := `config.registries=[{"name": "npm", "type": "http", "address": "http://npm", "listen": ":` + port + `"}]`
		if _, err := render(t, "--set", "dns=true", "--set-json", mirror); err == nil || !strings.Contains(err.Error(), "DNS has the ports") {
			t.Errorf("port %s: %v", port, err)
		}
		if _, err := render(t, "--set", "dns=false", "--set-json", mirror); err != nil {
			t.Errorf("port %s without DNS: %v", port, err)
		}
	}
}

func TestAnIssuerGuardsTheAdminPortLikeTokens(t *testing.T) {
	t.Parallel()
	const issuer = `config.oidc={"issuer":"https://login.example.com","roles":[{"claim":"groups","value":"sre","scopes":["admin"]}]}`
	if _, err := render(t, "--set", "admin=true,tlsSecret=tls", "--set-json", issuer); err != nil {
		t.Error(err)
	}
	if _, err := render(t, "--set", "admin=true", "--set-json", issuer); err == nil {
		t.Error("the admin port is opened without TLS")
	}
}

// withLeaves are the values of a release with leaves, whose clients need no token.
var withLeaves = []string{
	"--set", "leaves.enabled=true,leaves.tokenSecret=leaf-token,leaves.tlsSecret=leaf-tls",
	"--set-json", `config.http.tokens=[{"name": "leaf", "sha256": "f98103e9217f099208569d295c1b276f1821348636c268c854bb2a086e0037cd", "scopes": ["read"]}]`,
	"--set-json", `leaves.config.http.tokens=[]`,
}

func TestLeavesGetNothingThatIsForMembers(t *testing.T) {
	t.Parallel()
	manifests, err := render(t, append([]string{"--set-json", `mounts=[{"name": "consul", "secret": {"secretName": "consul-token"}}]`,
		"--set", "config.cache.ttl=77s,config.cache.memory=99MiB"}, withLeaves...)...)
	if err != nil {
		t.Fatal(err)
	}
	var kinds []string
	var all string
	for _, o := range objects(t, manifests) {
		if o.Metadata.Name == "edgecache-leaves" {
			kinds, all = append(kinds, o.Kind), all+string(o.JSON)
		}
	}
	if slices.Sort(kinds); strings.Join(kinds, " ") != "ConfigMap DaemonSet NetworkPolicy Service ServiceAccount" {
		t.Errorf("the leaves have %v", kinds)
	}
	for _, word := range []string{"gossip", "registries", "consul-token", "sha256:", "insecure", "77s"} {
		if strings.Contains(all, word) {
			t.Errorf("the leaves get %s", word)
		}
	}
	for _, word := range []string{"edgecache-peers:7402", `"items": [{"key": "ca.crt"`, "leaves-token/token", "99MiB"} {
		if !strings.Contains(all, word) {
			t.Errorf("the leaves lack %s", word)
		}
	}
}

func TestOnlyMembersWhoseClientsHaveAnotherNodeWaitForCopies(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]int{
		"--set leaves.enabled=true,leaves.insecure=true": 1,
		"--set kind=DaemonSet":                           1,
		"--set kind=DaemonSet --kube-version 1.33.0":     0,
	} {
		manifests, err := render(t, strings.Fields(args)...)
		if got := strings.Count(manifests, "Edgecache-Copied"); err != nil || got != want {
			t.Errorf("%s: %d probes wait, want %d (%v)", args, got, want, err)
		}
	}
}

func TestTheOnlyTokenIsThatOfTheLeaves(t *testing.T) {
	t.Parallel()
	manifests, err := render(t, slices.Concat(withLeaves, []string{"--set", "config.http.tokens[0].name=branch"})...)
	if err != nil || !regexp.MustCompile(`tokens:\s+- branch\n`).MatchString(manifests) {
		t.Errorf("leaves.tokens lacks it: %v\n%s", err, manifests)
	}
}
