//go:build linux

package jobs_test

import "fmt"

const goScript = `echo module app >go.mod
GOPROXY=$URL GOSUMDB=off GOTOOLCHAIN=local GOFLAGS=-modcacherw GOMODCACHE=$HOME/mod go get demo.example/demo@latest; cp mod/demo.example/demo@*/payload got`

func goJobs() []job {
	return []job{{name: "go", profile: "go", size: large, publish: publishModule, clients: []client{{program: "go", script: goScript}},
		nginx: nginxSetup{immutable: `\.(zip|mod)$`}, stored: formerReleases}}
}

func publishModule(o *origin, e edition) {
	const module, versions = "module demo.example/demo\n", "/demo.example/demo/@v/"
	version := "v" + e.version
	root := "demo.example/demo@" + version + "/"
	o.put(o.url+versions+"list", "", version+"\n")
	o.put(o.url+versions+version+".info", "", fmt.Sprintf(`{"Version": %q}`, version))
	o.put(o.url+versions+version+".mod", "", module)
	o.putSigned(versions+version+".zip", "/"+version+".zip", zipped(root+"go.mod", module, root+"demo.go", "package demo\n", root+payloadFile, e.payload))
}
