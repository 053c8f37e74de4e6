//go:build linux

package jobs_test

import (
	"net/http"

	"github.com/edgecache/edgecache/internal/testkit"
)

// turboJobs has a site whose pages after the first come by fetch(), as HTML. All are private, and set a session's cookie.
func turboJobs() []job {
	site := application{name: "turbo", start: startTurbo, sessions: "_shop_session=", files: "^/assets/", pages: smallSitePages}
	return []job{site.job("site-turbo", "member")}
}

func startTurbo(o *origin) http.Handler {
	return startSmallSite(o, testkit.NewProcess(o.t, "node", testkit.Installed(o.t, "turbo", "site", "server.mjs")))
}
