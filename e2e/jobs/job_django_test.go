//go:build linux

package jobs_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"

	"github.com/edgecache/edgecache/internal/testkit"
)

// notesScript follows the URLs in the bodies: from the API's root to the notes, and from page to page.
const notesScript = `get() { curl -fsS -m 15 --remove-on-error -H "Authorization: SCHEME $PASSWORD" -H 'Accept: application/json' -o got/$1 "$2"; }
link() { sed -n "s/.*\"$1\":\"\([^\"]*\).*/\1/p" got/$2; }
for pass in $PASSES; do
	get root $URL/api/
	get note-1 "$(link notes root)"; get note-2 "$(link next note-1)"; get note-3 "$(link next note-2)"
done`

func djangoJobs() []job {
	curl := func(scheme string) client {
		return client{program: "curl", script: strings.Replace(notesScript, "SCHEME", scheme, 1), reads: always("root", "note-1", "note-2", "note-3")}
	}
	own := job{name: "django-own-tokens", profile: "api", serve: serveDjango, quota: true, holder: eachClient, direct: true,
		clients: []client{curl("Token").as("alice"), curl("Token").as("bob")}, late: []client{curl("Token").as(stranger)},
		nginx: nginxForAPIs, settings: apiSettings}
	return []job{own, own.variant("django-node-token", func(j *job) {
		j.withNodesToken("Token")
		j.clients, j.late = []client{curl("Bearer")}, []client{curl("Bearer").as(stranger)}
	})}
}

// serveDjango starts an application of Django REST framework. Two headers tell it the state of the trial.
func serveDjango(o *origin) http.Handler {
	address := testkit.Address(o.t)
	application, err := filepath.Abs("testdata/notes.py")
	must(o.t, err)
	withProcessor(working, func() {
		p := testkit.Start(o.t, testkit.Installed(o.t, "api-clients", "bin", "python"), application, address, tokenOf(""), "alice", "bob", nodeUser)
		p.AwaitOK("http://" + address + "/ready")
	})
	proxy := o.proxyTo(address)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set("Trial-Version", fmt.Sprint(o.version.Load()))
		r.Header.Set("Trial-Spent", fmt.Sprint(o.is(spent)))
		proxy.ServeHTTP(w, r)
	})
}
