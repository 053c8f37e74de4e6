package kubernetes_test

import (
	"encoding/json"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goccy/go-yaml"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/kubernetes"
	"github.com/edgecache/edgecache/registry/kubernetes/kubernetestest"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestConformsOverARealCluster(t *testing.T) {
	newSpace(t)
	registrytest.Run(t, registrytest.Harness{OwnIDs: true, Deadline: 2 * deadline, Open: func(t testing.TB) registrytest.Upstream {
		s := newSpace(t)
		source, err := kubernetes.New(s.options())
		if err != nil {
			t.Fatal(err)
		}
		return registrytest.Upstream{
			Source:   space{source, s.name},
			Put:      func(name string, list ...registry.Instance) { s.put(name, spread(name, list)...) },
			PutEmpty: func(name string) { s.put(name) },
			Remove:   s.remove,
			Break:    s.kill,
			Repair:   s.revive,
			Reset: func(names ...string) {
				for _, name := range names {
					s.remove(name)
				}
				s.kill()
				s.must(s.cluster.Forget())
				s.revive()
			},
			Close: func() {
				_ = source.Close()
				s.cluster.Rest()
			},
		}
	}})
}

// manifests creates what the manual tells people to create, in the order in which
// it stands there.
func manifests(t *testing.T, c *kubernetestest.Cluster) {
	t.Helper()
	text, err := os.ReadFile("../../docs/connect/kubernetes.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(text), "```yaml\napiVersion")
	block, _, _ := strings.Cut(rest, "```")
	paths := map[string]string{
		"ServiceAccount": "/api/v1/namespaces/default/serviceaccounts", "ConfigMap": "/api/v1/namespaces/default/configmaps",
		"ClusterRole": "/apis/rbac.authorization.k8s.io/v1/clusterroles", "ClusterRoleBinding": "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings",
	}
	made := 0
	for document := range strings.SplitSeq("apiVersion"+block, "\n---\n") {
		data, err := yaml.YAMLToJSON([]byte(document))
		if err != nil {
			t.Fatal(err)
		}
		var o struct{ Kind string }
		if err := json.Unmarshal(data, &o); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Do(http.MethodPost, paths[o.Kind], json.RawMessage(data)); err != nil {
			t.Fatal(err)
		}
		made++
	}
	if made != len(paths) {
		t.Errorf("%d manifests in the manual, %d expected", made, len(paths))
	}
}

func TestTheRoleOfTheManualIsWhatAPodNeeds(t *testing.T) {
	s := newSpace(t)
	s.put("web", slice("web", 80, "10.0.0.1"))
	manifests(t, s.cluster)
	said, err := s.cluster.Do(http.MethodPost, "/api/v1/namespaces/default/serviceaccounts/edgecache/token", object{"spec": object{}})
	s.must(err)
	var issued struct{ Status struct{ Token string } }
	s.must(json.Unmarshal(said, &issued))
	source := open(t, kubernetes.Options{Name: "kube", Pod: tokenPod(t, s.cluster.Address(), s.cluster.CA(), issued.Status.Token), Window: 2 * time.Second})
	v := view(t, source)
	v.has(s.name+"/web", "10.0.0.1:80")
	if names, err := source.List(t.Context()); err != nil || !slices.Contains(names, "default/kubernetes") {
		t.Errorf("got %q, %v", names, err)
	}
	if err := source.Restricted(); err != nil {
		t.Errorf("something cannot be read: %v", err)
	}
}

func TestARealClusterRefusesClearly(t *testing.T) {
	s := newSpace(t)
	for _, row := range []struct {
		name  string
		spoil func(o *kubernetes.Options)
		want  string
	}{
		{"wrong token", func(o *kubernetes.Options) { o.Token = "wrong-token" }, "Unauthorized: the credentials from the configuration are not valid"},
		{"no role", func(o *kubernetes.Options) { o.Token = "nobody-token" }, `User "nobody" cannot list resource "endpointslices"`},
		{"wrong authority", func(o *kubernetes.Options) { o.TLS.CA = files(t, "ca", otherAuthority) + "/ca" }, "certificate signed by unknown authority"},
	} {
		t.Run(row.name, func(t *testing.T) {
			o := s.options()
			row.spoil(&o)
			source := open(t, o)
			_, err := lookup(t, source, s.name+"/web")
			fails(t, err, row.want)
			_, err = source.List(t.Context())
			fails(t, err, row.want)
			t.Log(err)
		})
	}
}

func TestAKilledStoreOfARealClusterIsNoticed(t *testing.T) {
	s := newSpace(t)
	s.put("web", slice("web", 80, "10.0.0.1"))
	source := open(t, s.options())
	v := view(t, source)
	v.has(s.name+"/web", "10.0.0.1:80")
	s.cluster.KillStore()
	testkit.Until(t, "the end of the watch", func() bool { return v.last() != nil })
	fails(t, v.last())
	t.Log(v.last())
	v.has(s.name+"/web", "10.0.0.1:80")
	s.must(s.cluster.StartStore())
	testkit.Until(t, "a change", func() bool {
		return s.cluster.Put(kubernetestest.Slices, s.name, "web-0", slice("web", 81, "10.0.0.1")) == nil
	})
	v.has(s.name+"/web", "10.0.0.1:81")
	s.cluster.Rest()
}

func TestTheOldestAndTheNewestServerAreFollowed(t *testing.T) {
	t.Parallel()
	for version, space := range map[string]func(testing.TB) *realSpace{"oldest": oldestSpace, "newest": newSpace} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			s := space(t)
			defer s.cluster.Rest()
			name := s.name + "/db"
			s.must(s.cluster.Put(kubernetestest.Services, s.name, "db", object{
				"metadata": map[string]any{"labels": map[string]string{"team": "a"}}, "spec": object{"ports": []any{object{"port": 80}}}}))
			s.must(s.cluster.Put(kubernetestest.Slices, s.name, "db-0", slice("db", 80, "10.0.0.1")))
			o := s.options()
			o.Selector = "team=a"
			source := open(t, o)
			if rec, err := lookup(t, source, name); err != nil || addresses(rec) != "10.0.0.1:80" {
				t.Errorf("got %v, %v", rec, err)
			}
			if names, err := source.List(t.Context()); err != nil || !slices.Contains(names, name) {
				t.Errorf("got %q, %v", names, err)
			}
			v := view(t, source)
			v.has(name, "10.0.0.1:80")
			s.must(s.cluster.Put(kubernetestest.Slices, s.name, "db-0", slice("db", 81, "10.0.0.1")))
			v.has(name, "10.0.0.1:81")
			s.remove("db")
			v.lacks(name)
		})
	}
}
