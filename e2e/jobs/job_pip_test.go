//go:build linux

package jobs_test

import (
	"fmt"
	"net/http"
	"strings"
)

func pipJobs() []job {
	pip := []client{{program: "moto/bin/python",
		script: `PIP_CONFIG_FILE=/dev/null $PROGRAM -m pip install --disable-pip-version-check --retries 0 --target got --index-url $URL/simple/ demo`}}
	uv := []client{{program: "python-clients/bin/uv",
		script: `UV_DEFAULT_INDEX=$URL/simple/ UV_HTTP_RETRIES=0 $PROGRAM pip install --no-config --no-python-downloads --python "${PROGRAM%uv}python" --target got demo`}}
	j := job{name: "pip", profile: "pip", size: large, publish: publishSimpleHTML, clients: pip, late: uv, nginx: nginxSetup{links: true}, stored: formerReleases}
	return []job{j,
		j.variant("uv", func(j *job) { j.clients, j.late = uv, pip }),
		j.variant("pip-json", func(j *job) { j.size, j.publish = small, publishSimpleJSON }),
		j.variant("uv-pytorch", func(j *job) {
			j.size, j.publish, j.asPrinted, j.late, j.stored = small, publishLikePyTorch, true, nil, nil
			j.clients = []client{{program: uv[0].program, script: strings.Replace(uv[0].script, "/simple/", "/whl/cpu/", 1)}}
		}),
		j.variant("uv-shared", func(j *job) { j.size, j.clients, j.late, j.route, j.stored = small, uv, nil, byPrefix, since05 }),
	}
}

func wheelOf(e edition) (name, wheel, metadata string) {
	name, metadata = "demo-"+e.version+"-py3-none-any.whl", "Metadata-Version: 2.1\nName: demo\nVersion: "+e.version+"\n"
	info := "demo-" + e.version + ".dist-info/"
	wheel = zipped(payloadFile, e.payload, info+"METADATA", metadata,
		info+"WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n", info+"RECORD", "")
	return name, wheel, metadata
}

// putWheel returns the name of the wheel on the second host, its digest and its metadata.
func putWheel(o *origin, e edition) (name, sum, metadata string) {
	name, wheel, metadata := wheelOf(e)
	o.put(o.files+"/"+name, "", wheel)
	return name, digest(wheel), metadata
}

// publishSimpleHTML has the metadata only in the wheel, where uv reads it with ranges.
func publishSimpleHTML(o *origin, e edition) {
	name, sum, _ := putWheel(o, e)
	o.put(o.url+"/simple/demo/", "text/html", fmt.Sprintf(`<!DOCTYPE html><a href="%s/%s#sha256=%s">%[2]s</a>`, o.files, name, sum))
}

// publishLikePyTorch has the path and the Cache-Control with which PyTorch's scripts upload the pages of its index.
func publishLikePyTorch(o *origin, e edition) {
	name, sum, _ := putWheel(o, e)
	o.headers.Store("/whl/cpu/demo/", http.Header{"Cache-Control": {"no-cache,no-store,must-revalidate"}})
	o.put(o.url+"/whl/cpu/demo/", "text/html", fmt.Sprintf(`<!DOCTYPE html><a href="%s/%s#sha256=%s">%[2]s</a>`, o.files, name, sum))
}

// publishSimpleJSON follows PEP 691 and PEP 714.
func publishSimpleJSON(o *origin, e edition) {
	name, sum, metadata := putWheel(o, e)
	o.put(o.files+"/"+name+".metadata", "", metadata)
	o.headers.Store("/simple/demo/", http.Header{"Vary": {"Accept"}, "Cache-Control": {"max-age=600, public"}})
	o.put(o.url+"/simple/demo/", "application/vnd.pypi.simple.v1+json", fmt.Sprintf(`{"meta": {"api-version": "1.0"}, "name": "demo",
		"files": [{"filename": %q, "url": %q, "hashes": {"sha256": %q}, "core-metadata": true}]}`, name, o.files+"/"+name, sum))
}
