package e2e_test

import (
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/internal/model/releases"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestTheDataOfEachReleaseIsServedInAnOutage(t *testing.T) {
	testkit.FurtherVersion(t, "the releases")
	testkit.WithoutRace(t)
	for _, commit := range testkit.Releases() { // not parallel, since the compiler would stall other tests
		t.Run(releases.Number(commit), func(t *testing.T) {
			release, err := testkit.BuildRelease(commit)
			if err != nil {
				t.Fatal(err)
			}
			l := newLedger(t)
			n := startAt(t, release, configure(t, l.ledgers()), "--set", "store.min_free=0%")
			all := names(5)
			n.fills(all)
			l.down()
			withdrawn, kept := all[0], all[1:]
			n.invalidatesAtLast(object{"services": []object{{"name": withdrawn}}, "mode": "hard"})
			n.stop()

			n = startAt(t, program, n.config, n.args...)
			for _, name := range kept {
				question{l, name, -1, -1}.fromDisk(n)
			}
			if a := n.get("/v1/services/" + withdrawn); a.status != http.StatusBadGateway && a.status != http.StatusGatewayTimeout {
				t.Errorf("a name that the release has invalidated hard: %v", a)
			}
		})
	}
}
