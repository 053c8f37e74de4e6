package deploy_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry/kubernetes/kubernetestest"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// collections are the paths of the kinds that the chart makes.
var collections = map[string]string{
	"ServiceAccount":      "/api/v1/namespaces/default/serviceaccounts",
	"ConfigMap":           "/api/v1/namespaces/default/configmaps",
	"Service":             "/api/v1/namespaces/default/services",
	"StatefulSet":         "/apis/apps/v1/namespaces/default/statefulsets",
	"DaemonSet":           "/apis/apps/v1/namespaces/default/daemonsets",
	"NetworkPolicy":       "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies",
	"PodDisruptionBudget": "/apis/policy/v1/namespaces/default/poddisruptionbudgets",
	"ClusterRole":         "/apis/rbac.authorization.k8s.io/v1/clusterroles",
	"ClusterRoleBinding":  "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings",
}

// everything sets each value that adds something to the manifests.
var everything = []string{
	"--set", "admin=true,dns=true,tlsSecret=edge-tls,storage.class=fast",
	"--set-json", `config.admin.tokens=[{"name": "prometheus", "sha256": "f98103e9217f099208569d295c1b276f1821348636c268c854bb2a086e0037cd", "scopes": ["metrics"]}]`,
	"--set-json", `mounts=[{"name": "consul", "secret": {"secretName": "consul-token"}}, {"name": "filters", "configMap": {"name": "filters"}}]`,
	"--set-json", `networkPolicy={"clients": [{"namespaceSelector": {}}], "admins": [{"podSelector": {"matchLabels": {"app": "prometheus"}}}]}`,
	"--set-json", `pod={"priorityClassName": "system-node-critical", "tolerations": [{"operator": "Exists"}]}`,
	"--set-json", `serviceAccount.annotations={"team": "edge"}`,
}

func TestARealAPIServerAcceptsWhatTheChartRenders(t *testing.T) {
	cluster, err := kubernetestest.Open(registrytest.Installed(t, "kubernetes"))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	for _, kind := range []string{"StatefulSet", "DaemonSet"} {
		for _, args := range [][]string{nil, everything} {
			manifests, err := render(t, append([]string{"--set", "kind=" + kind}, args...)...)
			if err != nil {
				t.Fatal(err)
			}
			list := objects(t, manifests)
			want := len(collections) // one of the two kinds is missing, and there are two services
			if kind == "DaemonSet" {
				want-- // it has no disruption budget
			}
			if len(list) != want {
				t.Errorf("%s: %d objects, %d expected", kind, len(list), want)
			}
			for _, o := range list {
				if _, err := cluster.Do(http.MethodPost, collections[o.Kind]+"?dryRun=All&fieldValidation=Strict", o.JSON); err != nil {
					t.Errorf("%s %s: %v", o.Kind, o.Metadata.Name, err)
				}
			}
		}
	}
	manifests, err := render(t, slices.Concat(everything, withLeaves, withMirrors)...)
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range objects(t, manifests) {
		if _, err := cluster.Do(http.MethodPost, collections[o.Kind]+"?dryRun=All&fieldValidation=Strict", o.JSON); err != nil {
			t.Errorf("with leaves: %s %s: %v", o.Kind, o.Metadata.Name, err)
		}
	}
	if manifests, err = render(t, withSites...); err != nil {
		t.Fatal(err)
	}
	for _, o := range objects(t, manifests) {
		if _, err := cluster.Do(http.MethodPost, collections[o.Kind]+"?dryRun=All&fieldValidation=Strict", o.JSON); err != nil {
			t.Errorf("with sites: %s %s: %v", o.Kind, o.Metadata.Name, err)
		}
	}
	t.Run("with any name", func(t *testing.T) {
		for _, name := range []string{"1234", "true", "shop.eu", "edgecache" + strings.Repeat("x", 39) + "--y.z"} {
			helm(t, cluster, "install", name, "1234", "--set", "leaves.enabled=true,leaves.insecure=true", "--set-string", "tlsSecret=1,storage.class=2")
		}
	})
	t.Run("in an upgrade that turns DNS on", func(t *testing.T) {
		// Helm 3 always patches so.
		const patches, leaves = "--server-side=false", "--set=leaves.enabled=true,leaves.insecure=true"
		helm(t, cluster, "install", "edgecache", "new", patches, leaves, "--set=dns=true")
		helm(t, cluster, "install", "edgecache", "old", patches, leaves)
		_, before := portsIn(t, cluster, "old")
		helm(t, cluster, "upgrade", "edgecache", "old", patches, leaves, "--set=dns=true")
		want, _ := portsIn(t, cluster, "new")
		if got, after := portsIn(t, cluster, "old"); got != want || after != before {
			t.Errorf("the upgrade gives %s at %s, want %s at %s", got, after, want, before)
		}
	})
}

// helm installs or upgrades a release.
func helm(t *testing.T, cluster *kubernetestest.Cluster, verb, release, namespace string, args ...string) {
	t.Helper()
	if _, err := runHelm(t, append([]string{verb, release, "chart", "--namespace", namespace, "--create-namespace",
		"--kube-apiserver", cluster.Address(), "--kube-ca-file", cluster.CA(), "--kube-token", kubernetestest.AdminToken}, args...)...); err != nil {
		t.Fatalf("%s %s: %v", verb, release, err)
	}
}

// portsIn returns the ports of the Services and the pods in a namespace, and the addresses of the Services.
func portsIn(t *testing.T, cluster *kubernetestest.Cluster, namespace string) (ports, addresses string) {
	t.Helper()
	type withPorts struct{ Ports []map[string]any }
	for _, kind := range []string{"Service", "StatefulSet", "DaemonSet"} {
		var list struct {
			Items []struct {
				Spec struct {
					withPorts
					ClusterIP string
					Template  struct {
						Spec struct{ Containers []withPorts }
					}
				}
			}
		}
		text, err := cluster.Do(http.MethodGet, strings.Replace(collections[kind], "default", namespace, 1), nil)
		if err = errors.Join(err, json.Unmarshal(text, &list)); err != nil {
			t.Fatal(err)
		}
		for _, item := range list.Items {
			ports, addresses = ports+fmt.Sprint(item.Spec.Ports, item.Spec.Template), addresses+" "+item.Spec.ClusterIP
		}
	}
	return ports, addresses
}
