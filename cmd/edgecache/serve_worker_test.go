package main

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAWorkersFolderRunsAndReloadsAsItIs(t *testing.T) {
	testkit.Costly(t)
	const (
		secret   = "made-up-4711"
		wrangler = "name = 'app'\nmain = 'index.ts'\nsecrets.required = ['STRIPE']\nvars.WORD = "
		source   = "export default { fetch(_: Request, env: Env) { console.log('has', env.STRIPE); return new Response(`%s ${env.WORD} ${env.STRIPE}`) } }"
	)
	t.Setenv("STRIPE", secret)
	ports := testkit.Ports(t, 2)
	file := testkit.Files(t, "edgecache.yaml", fmt.Sprintf(`node: {data_dir: ""}
http: {listen: "127.0.0.1:0", drain: 0s}
admin: {listen: "127.0.0.1:%s"}
`, ports[0]), "wrangler.toml", wrangler+"'a'", "index.ts", fmt.Sprintf(source, "one"))
	dir := filepath.Dir(file)
	startProcess(t, "--config", file, "--origin", deadURL(t), "--listen", "127.0.0.1:"+ports[1], "--handler", dir)
	defer http.DefaultClient.CloseIdleConnections()
	for _, step := range []struct {
		file, text, command string
		code                int
		says, answer        string
	}{
		{"index.ts", fmt.Sprintf(source, "two"), "plugin reload app", 0, "reloaded", "two a"},
		{"wrangler.toml", wrangler + "'b'", "plugin reload app", 1, "only edgecache reload", "two a"},
		{"index.ts", fmt.Sprintf(source, "three"), "reload", 0, "reloaded", "three b"},
		{"index.ts", fmt.Sprintf(source, "${env.UNSET}"), "reload", 1, "needs env.UNSET", "three b"},
		{"index.ts", "export default {};\nthrow new Error(config.STRIPE)", "reload", 1, "index.ts:2", "three b"},
		{"index.ts", "", "plugin logs app", 0, "has ***", "three b"},
	} {
		testkit.WriteFile(t, filepath.Join(dir, step.file), step.text)
		if said := expectRun(t, step.code, step.says, append(strings.Fields(step.command), "--config", file)...); strings.Contains(said, secret) {
			t.Errorf("%s shows the secret: %s", step.command, said)
		}
		response, err := http.Get("http://127.0.0.1:" + ports[1])
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		if string(body) != step.answer+" "+secret {
			t.Errorf("%v: %s, %v", step, body, err)
		}
	}
}
