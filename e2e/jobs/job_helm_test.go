//go:build linux

package jobs_test

import "fmt"

func helmJobs() []job {
	helm := client{program: "helm/bin/helm", script: `$PROGRAM repo add edge $URL; $PROGRAM pull --untar edge/demo; mv demo/payload got`}
	return []job{{name: "helm", profile: "helm", size: large, publish: publishChart, clients: []client{helm}, nginx: nginxSetup{links: true}, stored: formerReleases}}
}

func chartOf(e edition) string {
	return tarball("demo/Chart.yaml", "{apiVersion: v2, name: demo, version: "+e.version+"}", "demo/payload", e.payload)
}

// publishChart has the chart on a second host, as where the index is a static page, and charts are the files of releases.
func publishChart(o *origin, e edition) {
	url := o.files + "/demo-" + e.version + ".tgz"
	o.put(url, "", chartOf(e))
	o.put(o.url+"/index.yaml", "text/plain", fmt.Sprintf("apiVersion: v1\nentries:\n  demo:\n  - apiVersion: v2\n    name: demo\n    version: %s\n    urls:\n    - %s\n", e.version, url))
}
