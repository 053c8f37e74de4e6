package clients_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

const (
	projectsFile = "testdata/projects.txt"
	wranglerHead = "name = 'w'\ncompatibility_date = '2025-10-01'\n"
)

// A workerProject is a section of projectsFile, which explains them.
type workerProject struct{ name, want, dir string }

// writeProjects returns the text of projectsFile, and writes each project into a folder.
func writeProjects(t *testing.T) (text string, projects []workerProject) {
	file, err := os.ReadFile(projectsFile)
	ok(t, err)
	for _, section := range strings.Split(string(file), "\n== ")[1:] {
		parts := strings.Split(section, "\n-- ")
		p := workerProject{dir: t.TempDir()}
		p.name, p.want, _ = strings.Cut(parts[0], gives)
		files := map[string]string{"wrangler.toml": "main = 'index.js'"}
		for _, part := range parts[1:] {
			name, content, _ := strings.Cut(part, "\n")
			files[name] = content
		}
		files["wrangler.toml"] = wranglerHead + files["wrangler.toml"]
		for name, content := range files {
			if top, value, answers := strings.Cut(content, "⇐ "); answers {
				content = top + "export default {fetch: async (request, env) => Response.json(" + value + ")}"
			}
			path := filepath.Join(p.dir, name)
			ok(t, os.MkdirAll(filepath.Dir(path), 0o755))
			testkit.WriteFile(t, path, content)
		}
		projects = append(projects, p)
	}
	return string(file), projects
}

func answerAt(t *testing.T, url string) string {
	resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: testkit.Patience}).Get(url)
	ok(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	ok(t, err)
	return string(body)
}

func TestAFolderGivesTheAnswerOfWranglersBundle(t *testing.T) {
	_, projects := writeProjects(t)
	address, handlers := freeAddress(t), ""
	for i, p := range projects {
		handlers += fmt.Sprintf("{name: p%d, plugin: %q, paths: /%[1]d},", i, p.dir)
	}
	n := testkit.NewNode(t, binary, freeAddress(t), freeAddress(t))
	n.Configure(fmt.Sprintf("registries: [{name: shop, type: http, address: \"http://%s\", listen: %q, handlers: [%s]}]\n", freeAddress(t), address, handlers))
	n.Start()
	n.AwaitReady()
	for i, p := range projects {
		if got := answerAt(t, fmt.Sprintf("http://%s/%d", address, i)); got != p.want {
			t.Errorf("%s\ngives %s\nwant  %s", p.name, got, p.want)
		}
	}
}

func TestWorkerdGivesTheRecordedAnswersOfProjects(t *testing.T) {
	testkit.FurtherVersion(t, "workerd")
	text, projects := writeProjects(t)
	for _, p := range projects {
		t.Run(p.name, func(t *testing.T) {
			got := answerAt(t, "http://"+runOnWorkerd(t, p.dir, freeAddress(t))+"/")
			if text = strings.Replace(text, p.name+gives+p.want+"\n", p.name+gives+got+"\n", 1); got != p.want && !*updateWorkers {
				t.Errorf("in workerd it gives %s\nwant %s", got, p.want)
			}
		})
	}
	if *updateWorkers {
		ok(t, os.WriteFile(projectsFile, []byte(text), 0o644))
	}
}

// All fetches of this configuration go to the test's origin.
const workerdConfig = `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [(name = "main", worker = (%s, globalOutbound = "origin")), (name = "origin", external = (address = %q, http = ()))],
  sockets = [(name = "http", address = %q, http = (), service = "main")],
);`

// runOnWorkerd runs what `wrangler deploy` would upload for a folder, and returns its address.
func runOnWorkerd(t *testing.T, dir, origin string) string {
	p, address := testkit.NewProcess(t, testkit.Installed(t, "workerd", "workerd"), "serve", "config.capnp"), freeAddress(t)
	wrangler := exec.CommandContext(t.Context(), testkit.Installed(t, "workerd", "node_modules", ".bin", "wrangler"), "deploy", "--dry-run", "--outfile", filepath.Join(p.Dir, "upload"))
	wrangler.Dir = dir
	// The banner would look for a newer version. The proxy leads nowhere, in case that Wrangler asks for anything else.
	wrangler.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "WRANGLER_SEND_METRICS=false", "WRANGLER_HIDE_BANNER=true", "HTTPS_PROXY=http://" + freeAddress(t)}
	if out, err := wrangler.CombinedOutput(); err != nil {
		t.Fatalf("wrangler: %v\n%s", err, out)
	}
	testkit.WriteFile(t, filepath.Join(p.Dir, "config.capnp"), fmt.Sprintf(workerdConfig, unpackUpload(t, p.Dir), origin, address))
	p.Start()
	p.AwaitOK("http://" + address + "/0")
	return address
}

// unpackUpload writes the modules of the form in dir into files, and returns the fields of their worker for workerd.
func unpackUpload(t *testing.T, dir string) string {
	form, err := os.ReadFile(filepath.Join(dir, "upload"))
	ok(t, err)
	boundary, _, _ := bytes.Cut(form[len("--"):], []byte("\r\n"))
	var said struct {
		Script   string   `json:"body_part"` // of a Worker without exports
		Date     string   `json:"compatibility_date"`
		Flags    []string `json:"compatibility_flags"`
		Bindings []struct {
			Name, Text string
			JSON       json.RawMessage
		}
	}
	var modules, bindings, flags string
	kinds := map[string]string{"application/javascript+module": "esModule", "text/plain": "text", "application/octet-stream": "data"}
	for parts, n := multipart.NewReader(bytes.NewReader(form), string(boundary)), 0; ; n++ {
		part, err := parts.NextPart()
		if err == io.EOF {
			break
		}
		ok(t, err)
		content, err := io.ReadAll(part)
		ok(t, err)
		testkit.WriteFile(t, filepath.Join(dir, fmt.Sprint(n)), string(content))
		if part.FormName() == "metadata" {
			ok(t, json.Unmarshal(content, &said))
		} else if kind := kinds[part.Header.Get("Content-Type")]; kind != "" {
			modules += fmt.Sprintf(`(name = %q, %s = embed "%d"),`, strings.TrimPrefix(part.FormName(), "./"), kind, n)
		}
	}
	for _, b := range said.Bindings {
		kind := map[bool]string{false: "text", true: "json"}[b.JSON != nil]
		bindings += fmt.Sprintf("(name = %q, %s = %q),", b.Name, kind, cmp.Or(string(b.JSON), b.Text))
	}
	for _, flag := range said.Flags {
		flags += fmt.Sprintf("%q,", flag)
	}
	source := "modules = [" + modules + "]"
	if said.Script != "" {
		source = `serviceWorkerScript = embed "1"`
	}
	return fmt.Sprintf("%s, compatibilityDate = %q, compatibilityFlags = [%s], bindings = [%s]", source, said.Date, flags, bindings)
}
