//go:build linux

package shipped_test

import (
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/dockerd"
)

// withImage returns a machine whose Docker has the image under the name edgecache.
func withImage(t *testing.T) *machine {
	t.Helper()
	image, dir := released(t, "*_linux_"+runtime.GOARCH+".image.tar"), t.TempDir()
	engine := dockerd.Start(t)
	path := "PATH=" + filepath.Join(testkit.Installed(t, "docker"), "usr/bin") + ":/usr/sbin:/usr/bin:/sbin:/bin"
	m := &machine{t: t, dir: dir, network: engine.Network(), shell: []string{"nsenter", "--net=" + engine.Network(), "env", path, "DOCKER_HOST=unix://" + engine.Socket}}
	_, name, _ := strings.Cut(m.run("docker load -i "+image), "Loaded image: ")
	m.run("docker tag " + strings.TrimSpace(name) + " edgecache; ip link set lo up")
	m.address, _, _ = strings.Cut(strings.Fields(m.run("ip -brief -4 address show docker0"))[2], "/")
	return m
}

var containerID = regexp.MustCompile(`(?m)^[0-9a-f]{64}$`)

// runContainer runs a command like docker run -d, and shows the container's log if the test fails.
func (m *machine) runContainer(command string) (id string) {
	m.t.Helper()
	id = containerID.FindString(m.run(strings.Replace(command, "docker run ", "docker run --log-driver local ", 1)))
	m.t.Cleanup(func() {
		if m.t.Failed() {
			log, _ := m.try("docker logs " + id) // its error is a part of the text
			m.t.Logf("the log of the container:\n%s", log)
		}
	})
	return id
}

func TestTheImageMirrorsWithOneCommand(t *testing.T) {
	m := withImage(t)
	o := startOrigin(m)
	command := strings.NewReplacer("https://index.example", m.address+":9000", "--profile pip", "--profile downloads").Replace(manual(t, "--profile pip --listen :7480"))
	if !strings.Contains(command, m.address) {
		t.Fatalf("%s has another origin", command)
	}
	id := m.runContainer(command)
	d := deployment{machine: m, port: "127.0.0.1:7480", status: "docker exec " + id + " edgecache status"}
	d.awaitReady()
	d.must(d.expect("http://127.0.0.1:7480"+largePath, large()))
	t.Log(m.run("docker exec " + id + " edgecache doctor"))
	m.run("docker exec " + id + " edgecache reload")

	d.must(o.Close())
	m.run("docker stop " + id + "; docker rm " + id) // only the volume stays
	d.status = "docker exec " + m.runContainer(command) + " edgecache status"
	d.awaitReady()
	d.must(d.expect("http://127.0.0.1:7480"+largePath, large()))
}

func TestTheImageDoesTheJob(t *testing.T) {
	m := withImage(t)
	o := startOrigin(m)
	m.write("config/edgecache.yaml", mirrors(m, ":7480", "./join.js"))
	m.write("config/join.js", handler(1))
	id := m.runContainer(manual(t, "/config:/etc/edgecache:ro"))
	const exec = "docker exec edgecache edgecache "
	deployment{machine: m, port: "127.0.0.1:7480", handler: "config/join.js", restart: "docker restart " + id,
		status: manual(t, exec+"status"), doctor: manual(t, exec+"doctor"), reload: manual(t, exec+"reload")}.doJob(o)
}

func TestTheImageDoesTheJobWithAFolderOfInit(t *testing.T) {
	m := withImage(t)
	o := startOrigin(m)
	m.write("registries.yaml", mirrors(m, ":7480", "./join.js"))
	m.write("join.js", handler(1))
	m.run(`chown -R "$(id -u):$(id -g)" .; docker run --rm --user "$(id -u):$(id -g)" -v "$PWD:/var/lib/edgecache" edgecache init ` + m.address + " --shared registries.yaml")
	m.run("mv cluster/" + m.address + " edge-1")
	id := m.runContainer(manual(t, "/edge-1:/var/lib/edgecache"))
	status := manual(t, "docker exec edge-1 edgecache status")
	deployment{machine: m, port: "127.0.0.1:7480", handler: "edge-1/join.js", restart: "docker restart " + id,
		status: status, doctor: strings.Replace(status, "status", "doctor", 1), reload: strings.Replace(status, "status", "reload", 1)}.doJob(o)
}
