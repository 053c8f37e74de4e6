//go:build linux

package jobs_test

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/mod/sumdb"
	"golang.org/x/mod/sumdb/note"

	"github.com/edgecache/edgecache/internal/testkit"
)

const goScript = `echo module app >go.mod
GOPROXY=$URL GOSUMDB=$(cat $KEPT/sumdb) GOTOOLCHAIN=local GOFLAGS=-modcacherw GOMODCACHE=$HOME/mod go get demo.example/demo@latest; cp mod/demo.example/demo@*/payload got`

func goJobs() []job {
	return []job{{name: "go", profile: "go", size: large, serve: serveChecksums, publish: publishModule, clients: []client{{program: "go", script: goScript}},
		nginx: nginxSetup{immutable: `\.(zip|mod)$`, server: nginxForChecksums}, stored: formerReleases}}
}

const nginxForChecksums = `location ~ ^/sumdb/.*/supported$ { return 200; }
	location ~ ^/sumdb/[^/]*(/.*) { proxy_pass FILES$1; }`

// serveChecksums has Go's own checksum database on the second host. As the public proxy does, the
// origin answers 404 when go asks whether it serves that database.
func serveChecksums(o *origin) http.Handler {
	signer, verifier, err := note.GenerateKey(rand.Reader, strings.TrimPrefix(o.files, "http://"))
	must(o.t, err)
	testkit.WriteFile(o.t, o.dir+"/sumdb", verifier)
	database := sumdb.NewServer(sumdb.NewTestServer(signer, func(_, name string) ([]byte, error) {
		var version int
		_, err := fmt.Sscanf(name, "v1.0.%d", &version)
		return []byte(moduleSums(o.job.edition(version))), err
	}))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if o.isSecondHost(r) && !strings.HasSuffix(r.URL.Path, ".zip") {
			database.ServeHTTP(w, r)
		} else {
			o.serveFiles(w, r)
		}
	})
}

const module = "module demo.example/demo\n"

// moduleFiles returns sorted names, each with its content.
func moduleFiles(e edition) []string {
	root := "demo.example/demo@v" + e.version + "/"
	return []string{root + "demo.go", "package main\nfunc main() {}\n", root + "go.mod", module, root + payloadFile, e.payload}
}

// moduleSums returns the module's lines in go.sum.
func moduleSums(e edition) string {
	hash := func(files ...string) string {
		sum := sha256.New()
		for file := range slices.Chunk(files, 2) {
			fmt.Fprintf(sum, "%s  %s\n", digest(file[1]), file[0])
		}
		return base64.StdEncoding.EncodeToString(sum.Sum(nil))
	}
	return fmt.Sprintf("demo.example/demo v%s h1:%s\ndemo.example/demo v%[1]s/go.mod h1:%[3]s\n", e.version, hash(moduleFiles(e)...), hash("go.mod", module))
}

// publishModule follows "GOPROXY protocol" in the Go Modules Reference.
func publishModule(o *origin, e edition) {
	const versions = "/demo.example/demo/@v/"
	version := "v" + e.version
	if o.lenient {
		testkit.WriteFile(o.t, o.dir+"/sumdb", "off")
	}
	o.put(o.url+versions+"list", "", version+"\n")
	o.put(o.url+versions+version+".info", "", fmt.Sprintf(`{"Version": %q}`, version))
	o.put(o.url+versions+version+".mod", "", module)
	o.putSigned(versions+version+".zip", "/"+version+".zip", zipped(moduleFiles(e)...))
}
