package clients_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// rendered is a template as people write them for a load balancer, and a list of
// everything that runs.
const rendered = `upstream web {
{{- range service "web"}}
  server {{.Address}}:{{.Port}};{{end}}
}
upstream canary {
{{- range service "v2.web|passing,warning"}}
  server {{.Address}}:{{.Port}};{{end}}
}
{{range services}}{{.Name}}: {{.Tags | join ","}}
{{range service (printf "%s|any" .Name)}}  {{.ID}} is {{.Status}}
{{end}}{{end}}`

// TestConsulTemplate lets a real consul-template write a file from what a node knows.
func TestConsulTemplate(t *testing.T) {
	program := testkit.Installed(t, "consul-template", "consul-template")
	services := func(health string) string {
		return fmt.Sprintf(`services:
  - name: web
    instances:
      - {id: web-1, address: 127.0.0.1, port: 8001, tags: [v1], health: passing}
      - {id: web-2, address: 127.0.0.1, port: 8002, tags: [v2], health: %s}
`, health)
	}
	const passing = "  server 127.0.0.1:8001;\n"
	file := func(web, canary, health string) string {
		return "upstream web {\n" + web + "}\nupstream canary {\n" + canary + "}\nweb: v1,v2\n  web-1 is passing\n  web-2 is " + health + "\n"
	}
	const second = "  server 127.0.0.1:8002;\n"

	n := start(t, services("critical"))
	dir := t.TempDir()
	source, target := filepath.Join(dir, "web.tpl"), filepath.Join(dir, "web.conf")
	if err := os.WriteFile(source, []byte(rendered), 0o600); err != nil {
		t.Fatal(err)
	}
	testkit.Start(t, program, "-consul-addr", n.Data, "-consul-retry-attempts", "0", "-template", source+":"+target)
	has := func(when, want string) {
		t.Helper()
		testkit.Eventually(t, when, func() error {
			text, err := os.ReadFile(target)
			if err == nil && string(text) != want {
				err = fmt.Errorf("got:\n%s\nwant:\n%s", text, want)
			}
			return err
		})
	}
	has("at the start", file(passing, "", "critical"))
	n.put(t, services("warning"))
	has("after a change", file(passing, second, "warning"))
	n.Kill()
	n.put(t, services("passing"))
	n.restart()
	has("after a change that came while the node was dead", file(passing+second, second, "passing"))
}
