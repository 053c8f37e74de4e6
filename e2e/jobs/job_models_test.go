//go:build linux

package jobs_test

import (
	"net/http"
	"strconv"
)

const hubScript = `export HF_ENDPOINT=$URL HF_HUB_DISABLE_XET=1 HF_HUB_DISABLE_IMPLICIT_TOKEN=1 HF_HUB_DISABLE_TELEMETRY=1 HF_HUB_DISABLE_UPDATE_CHECK=1
$PROGRAM -c 'import huggingface_hub, shutil, sys; shutil.copy(huggingface_hub.hf_hub_download("team/demo", sys.argv[1]), "got/payload")' `

func modelJobs() []job {
	file := func(name string) []client {
		return []client{{program: "python-clients/bin/python", script: hubScript + name}}
	}
	// The client reads the headers of a redirect, so nginx stores the redirect, and the file without its signature.
	weights := job{name: "model-weights", profile: "models", size: huge, redirect: http.StatusFound, publish: publishWeights, clients: file("model.safetensors"), stored: since05,
		nginx: nginxSetup{immutable: "^/api/resolve-cache/", server: `proxy_cache_key $uri; proxy_cache_valid 200 302 307 404 TTL; proxy_redirect FILES/ http://LISTEN/_files/;`}}
	config := weights.variant("model-config", func(j *job) { j.size, j.publish, j.clients = small, publishModelConfig, file("config.json") })
	return []job{weights, config, config.variant("model-shared", func(j *job) { j.route = byPrefix })}
}

func commitOf(e edition) string { return digest(e.version)[:40] }

// publishWeights puts them on the second host, and the hub's redirect describes them. A report in ngxson/wllama shows
// that 302 and its target. It has no-store by one published measurement.
func publishWeights(o *origin, e edition) {
	for _, revision := range []string{"main", commitOf(e)} {
		path := "/team/demo/resolve/" + revision + "/model.safetensors"
		o.putSigned(path, "/xet-bridge-us/demo/"+digest(e.payload), e.payload)
		h := http.Header{"X-Repo-Commit": {commitOf(e)}, "X-Linked-Etag": {`"` + digest(e.payload) + `"`}, "X-Linked-Size": {strconv.Itoa(len(e.payload))},
			"X-Xet-Hash": {digest(e.version)}, "Vary": {"Origin, Accept"}, "Accept-Ranges": {"bytes"}}
		if !o.lenient {
			h.Set("Cache-Control", "no-store")
		}
		o.headers.Store(path, h)
	}
}

// publishModelConfig makes a small file, for which a hub redirects to a path of its own, as a change
// in huggingface/swift-transformers shows.
func publishModelConfig(o *origin, e edition) {
	path := "/api/resolve-cache/models/team/demo/" + commitOf(e) + "/config.json"
	for _, revision := range []string{"main", commitOf(e)} {
		o.headers.Store("/team/demo/resolve/"+revision+"/config.json", http.Header{"X-Repo-Commit": {commitOf(e)}, "Location": {path}})
	}
	o.headers.Store(path, http.Header{"X-Repo-Commit": {commitOf(e)}})
	o.put(o.url+path, "", e.payload)
}
