//go:build linux

package jobs_test

import (
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"time"
)

const npmScript = `echo {} >package.json
npm install --registry $URL --globalconfig /dev/null --no-audit --no-update-notifier --fetch-retries 0 demo; mv node_modules/demo/payload got`

func npmJobs() []job {
	j := job{name: "npm", profile: "npm", size: large, publish: publishNpm, clients: []client{{program: "npm", script: npmScript}},
		nginx: nginxSetup{immutable: `\.tgz$`, links: true}, stored: formerReleases}
	withoutTTL := j.variant("npm-without-ttl", func(j *job) { j.size, j.asPrinted, j.stored = small, true, nil })
	return []job{j, withoutTTL,
		withoutTTL.variant("npm-balancer", func(j *job) { j.balancer = oneAddress }),
		// Without the setting, a new address gets nothing in an outage. nginx would also share the packages of the office.
		withoutTTL.variant("npm-balancer-forward", func(j *job) {
			j.balancer, j.flags = newAddresses, []string{"--set", `registries.origin.forward=["Accept*", "Content-*", Date, X-Forwarded-For]`}
		}),
		j.variant("npm-shared-cookie", func(j *job) { j.size, j.route, j.serve, j.stored = small, byPrefix, behindCDN, since05 }),
		j.variant("npm-min-age", func(j *job) {
			j.size, j.handler, j.publish, j.stored = small, "npm-min-age", publishYoungNpm, nil
			j.nginx.server = "rewrite ^/demo$ /aged last;" // nginx cannot edit JSON, so its origin does
		}),
	}
}

// behindCDN sets the cookie of Cloudflare's bot management in each response.
func behindCDN(o *origin) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Set-Cookie", "__cf_bm=1; HttpOnly")
		o.serveFiles(w, r)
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

// publishYoungNpm follows each version with a hijacked one, which stays young after the clocks have jumped.
// The list of the outages has 15 MB, in the shape of a package with nightly builds.
func publishYoungNpm(o *origin, e edition) {
	var versions, dates []string
	add := func(version, payload string, date time.Time, more string) (size int) {
		url := o.url + "/demo/-/demo-" + version + ".tgz"
		sum := sha512.Sum512([]byte(url))
		if payload != "" {
			archive := tarball("package/package.json", fmt.Sprintf(`{"name": "demo", "version": %q}`, version), "package/payload", payload)
			sum = sha512.Sum512([]byte(archive))
			o.put(url, "", archive)
		}
		text := fmt.Sprintf(`%q:{"name":"demo","version":%[1]q,"dist":{"tarball":%q,"integrity":"sha512-%s"}%s}`, version, url, base64.StdEncoding.EncodeToString(sum[:]), more)
		versions, dates = append(versions, text), append(dates, fmt.Sprintf("%q:%q", version, date.UTC().Format(time.RFC3339)))
		return len(text)
	}
	put := func(path, latest string) {
		o.put(o.url+path, "application/json", fmt.Sprintf(`{"name":"demo","dist-tags":{"latest":%q},"versions":{%s},"time":{%s}}`,
			latest, strings.Join(versions, ","), strings.Join(dates, ",")))
	}
	var tools []string
	for n := range 60 {
		tools = append(tools, fmt.Sprintf(`"@tools/build-step-%d":"^%d.0.0"`, n, n))
	}
	nightly := fmt.Sprintf(`,"description":%q,"devDependencies":{%s}`, strings.Repeat("A demo. ", 150), strings.Join(tools, ","))
	old := time.Now().Add(-2 * week)
	for size := 0; size < 15e6 && e.version == versionName(2); {
		size += add(fmt.Sprint("0.1.0-dev.", len(versions)), "", old, nightly)
	}
	add(e.version, e.payload, old, "")
	put("/aged", e.version)
	add("1.1.0", "hijacked", time.Now().Add(week), "")
	put("/demo", "1.1.0")
}
