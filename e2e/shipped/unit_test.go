//go:build linux

package shipped_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// newCgroup returns a cgroup of version 2 below that of the test.
func newCgroup(t *testing.T) string {
	t.Helper()
	mounts, _ := os.ReadFile("/proc/self/mounts") // then nothing is found
	own, _ := os.ReadFile("/proc/self/cgroup")
	mount, path := regexp.MustCompile(`(?m)^\S+ (\S+) cgroup2 `).FindSubmatch(mounts), regexp.MustCompile(`(?m)^0::(.*)`).FindSubmatch(own)
	if mount == nil || path == nil {
		testkit.Missing(t, "systemd needs cgroups of version 2")
	}
	cgroup, err := os.MkdirTemp(filepath.Join(string(mount[1]), string(path[1])), "edgecache-systemd-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		testkit.Eventually(t, "systemd has ended", func() error {
			var dirs []string
			err := filepath.WalkDir(cgroup, func(path string, e fs.DirEntry, err error) error {
				if err == nil && e.IsDir() {
					dirs = append(dirs, path)
				}
				return err
			})
			for _, dir := range slices.Backward(dirs) {
				err = errors.Join(err, os.Remove(dir))
			}
			return err
		})
	})
	return cgroup
}

// withPackage boots a machine, and installs the package there.
func withPackage(t *testing.T) *machine {
	t.Helper()
	deb, root := released(t, "*_"+runtime.GOARCH+".deb"), t.TempDir()
	boot, err := filepath.Abs("testdata/boot.sh")
	if err := errors.Join(err, os.Chmod(root, 0o755), os.MkdirAll(filepath.Join(root, "root", "dist"), 0o755)); err != nil {
		t.Fatal(err)
	}
	testkit.CopyFile(t, deb, filepath.Join(root, "root", "dist", filepath.Base(deb)))
	systemd := testkit.Start(t, "sh", "-ec", `echo $$ >"$0/cgroup.procs"; exec unshare --cgroup --ipc --uts --net --mount --pid --fork --kill-child sh "$@"`, newCgroup(t), boot, root)
	m := &machine{t: t, dir: filepath.Join(root, "root"), network: fmt.Sprintf("/proc/%d/ns/net", systemd.Pid()), address: "10.0.0.1"}
	systemd.Await("systemd runs", func() error {
		// Before the script has changed its root, a command in its namespaces would reach the real machine.
		first, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", systemd.Pid()))
		pid := strings.TrimSpace(string(first))
		if name, _ := os.ReadFile("/proc/" + pid + "/comm"); err != nil || string(name) != "systemd\n" {
			return fmt.Errorf("the first process is %q: %v", name, err)
		}
		m.shell = []string{"nsenter", "--all", "--target", pid, "env", "--chdir=/root"}
		_, err = m.try("systemctl is-active multi-user.target")
		return err
	})
	t.Cleanup(func() {
		if t.Failed() {
			log, _ := os.ReadFile(filepath.Join(root, "var/log/edgecache.log")) // the node may never have started
			t.Logf("the log of the node:\n%s", log)
		}
	})
	for _, command := range manualBlock(t, "apt install ./dist/") { // they end with a lookup in the sample services
		m.run(command)
	}
	return m
}

// asService has the mirrors on a port that needs the unit's capability.
func asService(m *machine) deployment {
	const config = " --config /etc/edgecache/edgecache.yaml"
	return deployment{machine: m, port: "127.0.0.1:80", handler: "join.js", restart: "systemctl restart edgecache",
		status: manual(m.t, "sudo edgecache status"+config), doctor: manual(m.t, "sudo edgecache doctor"+config),
		reload: "cp join.js /etc/edgecache; " + manual(m.t, "sudo edgecache reload"+config)}
}

func TestTheServiceDoesTheJob(t *testing.T) {
	m := withPackage(t)
	o := startOrigin(m)
	m.write("edgecache.yaml", "node: {data_dir: /var/lib/edgecache}\n"+mirrors(m, "127.0.0.1:80", "./join.js"))
	m.write("join.js", handler(1))
	m.run("cp edgecache.yaml join.js /etc/edgecache; systemctl reload edgecache")
	d := asService(m)
	testkit.Eventually(t, "systemctl reload has opened the mirrors", func() error { return d.expect("http://shop.example/item", []byte("/item")) })
	d.doJob(o)
}

func TestTheServiceDoesTheJobWithAFolderOfInit(t *testing.T) {
	m := withPackage(t)
	o := startOrigin(m)
	m.write("registries.yaml", mirrors(m, ":80", "./join.js"))
	m.write("join.js", handler(1))
	m.run("edgecache init " + m.address + " --shared registries.yaml; mv cluster/" + m.address + " edge-1")
	m.run(strings.Join(manualBlock(t, "sudo cp -rb edge-1/."), "\n"))
	asService(m).doJob(o)
}
