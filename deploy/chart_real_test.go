package deploy_test

import (
	"net/http"
	"slices"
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
}
