package server_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func TestOnePullByTagServesAllContainerClientsInAnOutage(t *testing.T) {
	const accept = "Accept: text/plain"
	digest := fmt.Sprintf("sha256:%x", sha256.Sum256([]byte("/v2/app/manifests/1")))
	n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		answers(r.URL.Path, "Docker-Content-Digest: "+digest)(w, r)
	})
	n.expect(200, "GET /v2/forged/manifests/1", accept)
	n.expect(200, "GET /v2/app/manifests/1", accept)
	testkit.Until(t, "both are stored", func() bool {
		const cached = "Cache-Control: only-if-cached"
		return n.ask("GET /v2/", cached).StatusCode == 200 && n.ask("GET /v2/app/manifests/"+digest, accept, cached).StatusCode == 200
	})
	if len(n.calls()) != 2 {
		t.Errorf("the origin got %d requests, want 2", len(n.calls()))
	}
	down.Store(true)
	n.expect(200, "GET /v2/")
	n.expectBody("/v2/app/manifests/1", "GET /v2/app/manifests/"+digest, accept+", */*")
	n.expect(503, "GET /v2/forged/manifests/"+digest, accept)
}

func TestAConfirmedTagBringsBackItsManifestByDigest(t *testing.T) {
	byDigest := fmt.Sprintf("v2/app/manifests/sha256:%x", sha256.Sum256([]byte("{}")))
	n, _ := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("If-None-Match") != "" {
			w.WriteHeader(http.StatusNotModified)
			return
		}
		answers("{}", `ETag: "1"`, "Docker-Content-Digest: "+path.Base(byDigest))(w, r)
	})
	isStored := func() bool { return n.ask("GET /"+byDigest, "Cache-Control: only-if-cached").StatusCode == 200 }
	n.expect(200, "GET /v2/app/manifests/1")
	testkit.Until(t, "the manifest is stored", isStored)
	n.invalidate(registry.Selector{Prefix: byDigest})
	if isStored() {
		t.Fatal("the purge has left the manifest")
	}
	n.expect(200, "GET /v2/app/manifests/1", "Cache-Control: no-cache")
	testkit.Until(t, "it is stored again", isStored)
}

func TestAManifestThatIsDeletedByItsDigestIsGoneUnderItsTags(t *testing.T) {
	digestOf := func(body string) string { return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(body))) }
	n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			w.WriteHeader(http.StatusAccepted)
			return
		}
		body := `"` + path.Base(r.URL.Path) + `"`
		answers(body, "Docker-Content-Digest: "+digestOf(body))(w, r)
	}, func(c *config) { c.mirror.ContainerRegistry = true })
	for _, image := range []string{"app/manifests/1", "app/manifests/2", "other/manifests/1"} {
		n.expect(200, "GET /v2/"+image)
	}
	n.expect(202, "DELETE /v2/app/manifests/"+digestOf(`"1"`))
	n.expect(202, "PUT /v2/app/manifests/"+digestOf(`"2"`))
	down.Store(true)
	n.expect(503, "GET /v2/app/manifests/1")
	n.expect(200, "GET /v2/app/manifests/2")
	n.expect(200, "GET /v2/other/manifests/1")
}

func TestAWriteToAManifestChangesTheListsOfItsRepository(t *testing.T) {
	image, other, signature := "sha256:"+strings.Repeat("ab", 32), "sha256:"+strings.Repeat("cd", 32), "sha256:"+strings.Repeat("ef", 32)
	referrers := "/v2/a/referrers/" + image
	lists := []string{referrers, referrers + "?artifactType=x", "/v2/a/referrers/" + other, "/v2/a/tags/list", "/v2/b/tags/list"}
	for _, row := range []struct {
		write, said string
		changed     []string
	}{
		{"PUT /v2/a/manifests/" + signature, "Oci-Subject: " + image, lists[:2]},
		{"PUT /v2/a/manifests/" + image, "", nil},
		{"PUT /v2/a/manifests/1", "", lists[3:4]},
		{"DELETE /v2/a/manifests/" + signature, "", lists[:4]},
	} {
		n, say := startSaying(t, withProfile("images"))
		say(utterance{200, forAnHour, "{}"})
		for _, list := range lists {
			n.expect(200, "GET "+list)
		}
		say(utterance{202, row.said, ""})
		n.expect(202, row.write)
		say(unavailable)
		for _, list := range lists {
			if r := n.expect(200, "GET "+list); strings.Contains(r.how(), "stale-if-error") != slices.Contains(row.changed, list) {
				t.Errorf("after %s, %s gets %s", row.write, list, r.how())
			}
		}
	}
}
