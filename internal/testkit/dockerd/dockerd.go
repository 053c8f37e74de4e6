// Package dockerd runs a real Docker engine for a test. The engine has its own socket,
// and its own namespaces for networks, mounts and processes. So it never meets an engine
// of the machine, and its containers and data end with it.
package dockerd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// An Object is an object of JSON.
type Object = map[string]any

// An Engine is a running dockerd.
type Engine struct {
	Socket    string
	Transport *http.Transport // sends every request to Socket

	t       testing.TB
	process *testkit.Process
	busybox string
}

// script keeps the engine's files in memory. containerd also writes to /opt.
const script = `mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /opt &&
echo '{"deprecated-key-path": "/run/key.json"}' >/run/daemon.json &&
dockerd --config-file /run/daemon.json --data-root /run/data --exec-root /run/exec --pidfile /run/pid --log-level warn \
	--storage-driver vfs --log-driver none --iptables=false --exec-opt native.cgroupdriver=cgroupfs "$@"`

// Start runs an engine until the test ends. It needs Linux and root.
func Start(t testing.TB) *Engine {
	t.Helper()
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		t.Skip("a Docker engine needs Linux and root")
	}
	root := testkit.Installed(t, "docker")
	namespaces := []string{"--net", "--mount", "--pid", "--mount-proc", "--fork", "--kill-child"}
	if out, err := exec.Command("unshare", append(namespaces, "true")...).CombinedOutput(); err != nil {
		testkit.Missing(t, fmt.Sprintf("this machine gives a Docker engine no namespaces: %v: %s", err, out))
	}
	dir, err := os.MkdirTemp("", "edgecache-docker-") // t.TempDir can be too long for the path of a socket
	if err != nil {
		t.Fatal(err)
	}
	e := &Engine{Socket: filepath.Join(dir, "socket"), t: t, busybox: filepath.Join(root, "bin", "busybox")}
	e.Transport = &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", e.Socket)
	}}
	cgroup := "/" + filepath.Base(dir)
	t.Cleanup(func() {
		e.Transport.CloseIdleConnections()
		testkit.Eventually(t, "the containers have ended", func() error { return errors.Join(removeCgroup(cgroup), os.RemoveAll(dir)) })
	})
	e.process = testkit.NewProcess(t, "unshare", append(namespaces, "sh", "-c", script, "sh", "--host", "unix://"+e.Socket, "--cgroup-parent", cgroup)...)
	libraries, _ := filepath.Glob(root + "/usr/lib/*-linux-gnu*") // an error would be one of the pattern
	e.process.Env = append(e.process.Env, fmt.Sprintf("PATH=%s/usr/sbin:%[1]s/usr/bin:%s", root, os.Getenv("PATH")), "LD_LIBRARY_PATH="+strings.Join(libraries, ":"))
	e.Reset()
	return e
}

// removeCgroup removes a cgroup with those of its containers, in both versions of cgroups.
func removeCgroup(name string) error {
	var errs []error
	for _, pattern := range []string{"/*" + name + "/*", "/*" + name, name + "/*", name} {
		paths, _ := filepath.Glob("/sys/fs/cgroup" + pattern) // an error would be one of the pattern
		for _, path := range paths {
			if info, err := os.Stat(path); err == nil && info.IsDir() {
				errs = append(errs, os.Remove(path))
			}
		}
	}
	return errors.Join(errs...)
}

// Reset starts the engine anew, without any container.
func (e *Engine) Reset() {
	e.t.Helper()
	e.process.Kill()
	e.Transport.CloseIdleConnections()
	if err := os.RemoveAll(e.Socket); err != nil { // the old engine may answer for a moment more
		e.t.Fatal(err)
	}
	e.process.Start()
	emptyArchive := make([]byte, 1024)
	e.process.Await("dockerd has an image", func() error { return e.send("POST /images/create?fromSrc=-&repo=empty", emptyArchive, nil) })
}

// Network returns the path of the engine's network namespace, in which it publishes ports.
func (e *Engine) Network() string { return fmt.Sprintf("/proc/%d/ns/net", e.process.Pid()) }

// Run starts a container that sleeps. config has keys of POST /containers/create.
func (e *Engine) Run(name string, config Object) error {
	host := Object{"Binds": []string{e.busybox + ":/busybox:ro"}}
	if own, ok := config["HostConfig"].(Object); ok {
		maps.Copy(host, own)
	}
	config = maps.Clone(config)
	config["Image"], config["Cmd"], config["HostConfig"] = "empty", []string{"/busybox", "sleep", "86400"}, host
	if err := e.Call("POST /containers/create?name="+name, config, nil); err != nil {
		return err
	}
	return e.Call("POST /containers/"+name+"/start", nil, nil)
}

// Call sends a request such as "POST /containers/web/pause". body and answer may be nil.
func (e *Engine) Call(request string, body Object, answer any) (err error) {
	var text []byte
	if body != nil {
		if text, err = json.Marshal(body); err != nil {
			return err
		}
	}
	return e.send(request, text, answer)
}

func (e *Engine) send(request string, body []byte, answer any) error {
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequest(method, "http://docker"+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := (&http.Client{Transport: e.Transport, Timeout: testkit.Patience}).Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	switch {
	case err != nil:
		return err
	case res.StatusCode >= http.StatusBadRequest:
		return fmt.Errorf("%s: %s: %s", request, res.Status, text)
	case answer != nil:
		return json.Unmarshal(text, answer)
	}
	return nil
}
