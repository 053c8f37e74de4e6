//go:build linux

package shipped_test

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A manifest has the fields of Kubernetes's objects that decide how the node runs.
type manifest struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string
	Spec     struct {
		Replicas    int
		ServiceName string `yaml:"serviceName"`
		Template    struct{ Spec pod }
	}
}

type pod struct {
	Grace    int `yaml:"terminationGracePeriodSeconds"`
	Security struct {
		User    int `yaml:"runAsUser"`
		Group   int `yaml:"runAsGroup"`
		FSGroup int `yaml:"fsGroup"`
		Sysctls []struct{ Name, Value string }
	} `yaml:"securityContext"`
	Containers []struct {
		Image string
		Args  []string
		Env   []struct {
			Name, Value string
			From        struct {
				Field struct {
					Path string `yaml:"fieldPath"`
				} `yaml:"fieldRef"`
			} `yaml:"valueFrom"`
		}
		Resources struct{ Limits struct{ Memory string } }
		Security  struct {
			Escalates    bool `yaml:"allowPrivilegeEscalation"`
			ReadOnly     bool `yaml:"readOnlyRootFilesystem"`
			Capabilities struct{ Drop []string }
		} `yaml:"securityContext"`
		Mounts []struct {
			Name     string
			Path     string `yaml:"mountPath"`
			ReadOnly bool   `yaml:"readOnly"`
		} `yaml:"volumeMounts"`
	}
	Volumes []struct {
		Name      string
		ConfigMap struct{ Name string } `yaml:"configMap"`
		Secret    struct {
			Name string `yaml:"secretName"`
			Mode int    `yaml:"defaultMode"`
		}
	}
}

// render returns the StatefulSet of the chart, and puts the entries of its ConfigMaps into folders with their names.
func render(m *machine) (set manifest) {
	chart, err := filepath.Abs("../../deploy/chart")
	if err != nil {
		m.t.Fatal(err)
	}
	helm := filepath.Join(testkit.Installed(m.t, "helm"), "bin/helm")
	for text := range strings.SplitSeq(m.run(helm+" template edgecache "+chart+" -f values.yaml"), "\n---\n") {
		var o manifest
		if err := yaml.Unmarshal([]byte(text), &o); err != nil {
			m.t.Fatalf("%v in %s", err, text)
		}
		for name, content := range o.Data {
			m.write(filepath.Join(o.Metadata.Name, name), content)
		}
		if o.Kind == "StatefulSet" {
			set = o
		}
	}
	return set
}

func podAddress(ordinal int) string { return fmt.Sprint("10.1.0.", 10+ordinal) }

// dockerRun does a kubelet's work for one pod, and returns the command that starts it. Docker's filter of
// system calls is what Kubernetes calls RuntimeDefault.
func dockerRun(m *machine, set manifest, ordinal int) string {
	p, name := set.Spec.Template.Spec, fmt.Sprint(set.Metadata.Name, "-", ordinal)
	c := p.Containers[0]
	args := []string{fmt.Sprintf("docker run -d --name %s --hostname %[1]s --network pods --ip %s --user %d:%d --group-add %d --stop-timeout %d --memory %s --read-only=%t --security-opt no-new-privileges=%t",
		name, podAddress(ordinal), p.Security.User, p.Security.Group, p.Security.FSGroup, p.Grace, c.Resources.Limits.Memory+"B", c.Security.ReadOnly, !c.Security.Escalates)}
	add := func(format string, values ...any) { args = append(args, fmt.Sprintf(format, values...)) }
	for i := range set.Spec.Replicas {
		add("--add-host %s:%s", set.Spec.ServiceName, podAddress(i))
	}
	for _, capability := range c.Security.Capabilities.Drop {
		add("--cap-drop %s", capability)
	}
	add("--sysctl net.ipv4.ip_unprivileged_port_start=1024") // Docker would allow all ports, and a kubelet does not
	for _, s := range p.Security.Sysctls {
		add("--sysctl %s=%s", s.Name, s.Value)
	}
	for _, e := range c.Env {
		add("--env '%s=%s'", e.Name, cmp.Or(e.Value, map[string]string{"metadata.name": name, "status.podIP": podAddress(ordinal)}[e.From.Field.Path]))
	}
	for _, mount := range c.Mounts {
		folder, mode := name+"-"+mount.Name, 0o664 // an empty volume of this pod
		for _, v := range p.Volumes {
			if shared := cmp.Or(v.ConfigMap.Name, v.Secret.Name); v.Name == mount.Name && shared != "" {
				folder, mode = shared, cmp.Or(v.Secret.Mode, 0o644)
			}
		}
		m.run(fmt.Sprintf("mkdir -p %s; chown -R 0:%d %[1]s; chmod 2775 %[1]s; find %[1]s -type f -exec chmod %[3]o {} +", folder, p.Security.FSGroup, mode))
		add(`--mount "type=bind,source=$PWD/%s,target=%s,readonly=%t"`, folder, mount.Path, mount.ReadOnly)
	}
	return strings.Join(append(append(args, c.Image), c.Args...), " ")
}

func TestThePodsOfTheChartDoTheJob(t *testing.T) {
	m := withImage(t)
	m.address = "10.1.0.1"
	m.run("docker network create --subnet 10.1.0.0/24 --gateway " + m.address + " pods")
	o := startOrigin(m)
	m.run(manual(t, "| base64 >secret") + "\nmkdir edgecache-gossip; mv secret edgecache-gossip")
	m.write("scripts/join.js", handler(1))
	m.write("values.yaml", "mounts: [{name: scripts, configMap: {name: scripts}}]\nconfig:\n  "+
		strings.ReplaceAll(mirrors(m, ":80", "/etc/edgecache/scripts/join.js"), "\n", "\n  "))
	set := render(m)
	for ordinal := range set.Spec.Replicas {
		m.runContainer(dockerRun(m, set, ordinal))
	}
	inPod := func(command string) string {
		return strings.Replace(manual(t, "kubectl exec edgecache-0 -- edgecache "+command), "kubectl exec edgecache-0 --", "docker exec edgecache-0", 1)
	}
	testkit.Eventually(t, "the pods have met", func() error {
		_, err := m.try("docker exec edgecache-0 edgecache invalidate --all --wait all | grep 'confirmed by 3 of 3'")
		return err
	})
	deployment{machine: m, port: podAddress(0) + ":80", handler: "scripts/join.js", restart: "docker restart edgecache-0",
		status: inPod("status"), doctor: inPod("doctor"), reload: inPod("reload")}.doJob(o)
}
