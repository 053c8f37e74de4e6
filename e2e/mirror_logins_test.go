package e2e_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A balancer may send the rest of a pull to the older member, which would take the node's token for a credential.
func TestImagesAskForNoLoginWhileAMemberOfAReleaseWithoutLoginsRuns(t *testing.T) {
	testkit.FurtherVersion(t, "the last release without optional logins for images")
	release, err := testkit.BuildRelease(testkit.Release06) // not parallel, since the compiler would stall other tests
	if err != nil {
		t.Fatal(err)
	}
	m := startMirrors(t, 2, nil, object{"container_registry": true})
	dockerGets := func(status int) {
		t.Helper()
		testkit.Eventually(t, fmt.Sprint("Docker's first request gets ", status), func() error {
			got := m.read(m.nodes[0].url(passing, "/v2/"), "User-Agent", "docker/28.0.0")
			if challenged := got.header.Get("Www-Authenticate") != ""; got.status != status || challenged != (status == http.StatusUnauthorized) {
				return fmt.Errorf("it gets %v", got)
			}
			return nil
		})
	}
	restartPeer := func(binary string) {
		peer := m.nodes[1]
		peer.stop()
		peer.node = startAt(t, binary, peer.config)
		m.awaitNodes()
	}
	dockerGets(http.StatusUnauthorized)
	restartPeer(release)
	dockerGets(http.StatusOK)
	restartPeer(program)
	dockerGets(http.StatusUnauthorized)
}
