//go:build linux

package jobs_test

import (
	"net/http"

	"github.com/edgecache/edgecache/internal/testkit"
)

// svelteKitJobs has a site whose pages after the first come as data, from URLs that no page names, such as /edited/__data.json.
func svelteKitJobs() []job {
	site := application{name: "sveltekit", start: startSvelteKit, sessions: "session=", files: "^/_app/", pages: smallSitePages}
	// The operator calls that data public, but not that of the office's page or of a user's.
	site.flags = []string{"--set", `registries.origin.rules=[{path: "/office/*", content: none}, {path: "/private/*", content: none}, {path: "*/__data.json", content: file}]`}
	return []job{site.job("site-sveltekit", "leaf")}
}

func startSvelteKit(o *origin) http.Handler {
	p := testkit.NewProcess(o.t, "node", testkit.Installed(o.t, "sveltekit", "site", "build", "index.js"))
	p.Env = append(p.Env, "ORIGIN=http://"+siteHost) // it refuses a form from any other
	return startSmallSite(o, p)
}
