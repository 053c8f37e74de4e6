//go:build linux

package jobs_test

import (
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"net/http"
)

const npmScript = `echo {} >package.json; [ -z "$PASSWORD" ] || echo "//$HOST/:_authToken=$PASSWORD" >.npmrc
npm install --registry $URL --globalconfig /dev/null --no-audit --no-update-notifier --fetch-retries 0 demo; mv node_modules/demo/payload got`

func npmJobs() []job {
	j := job{name: "npm", profile: "npm", size: large, publish: publishNpm, clients: []client{{program: "npm", script: npmScript}},
		nginx: nginxSetup{immutable: `\.tgz$`, links: true}, stored: formerReleases}
	return []job{j,
		j.variant("npm-node-login", func(j *job) { j.size, j.holder, j.login = small, theNode, "Bearer "+password }),
		j.variant("npm-own-login", func(j *job) {
			j.size, j.holder, j.login, j.direct, j.stored = small, eachClient, "Bearer "+password, true, since05
		}),
		j.variant("npm-shared-cookie", func(j *job) { j.size, j.route, j.serve, j.stored = small, byPrefix, behindCDN, since05 }),
	}
}

// behindCDN sets the cookie of Cloudflare's bot management in each response.
func behindCDN(o *origin) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Set-Cookie", "__cf_bm=1; HttpOnly")
		o.serveIndex(w, r)
	})
}

// publishNpm has the payload in the readme too, so that the index is as large as the package.
func publishNpm(o *origin, e edition) {
	url := o.url + "/demo/-/demo-" + e.version + ".tgz"
	archive := tarball("package/package.json", fmt.Sprintf(`{"name": "demo", "version": %q}`, e.version), "package/payload", e.payload)
	sum := sha512.Sum512([]byte(archive))
	o.put(url, "", archive)
	o.put(o.url+"/demo", "application/json", fmt.Sprintf(`{"name": "demo", "readme": "%s", "dist-tags": {"latest": %[2]q},
		"versions": {%[2]q: {"name": "demo", "version": %[2]q, "dist": {"tarball": %q, "integrity": "sha512-%s"}}}}`,
		base64.StdEncoding.EncodeToString([]byte(e.payload)), e.version, url, base64.StdEncoding.EncodeToString(sum[:])))
}
