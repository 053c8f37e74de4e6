package server_test

import (
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"testing"
)

func TestAHeadForADigestAsksTheOrigin(t *testing.T) {
	const body = `{"layer": 1}`
	sum := sha256.Sum256([]byte(body))
	for target, profile := range map[string]string{
		fmt.Sprintf("/v2/a/blobs/sha256:%x", sum):                         "images",
		fmt.Sprintf("/v2/a/blobs/sha512:%x", sha512.Sum512([]byte(body))): "images",
		fmt.Sprintf("/v2/a/manifests/sha256:%x", sum):                     "images",
		fmt.Sprintf("/a.git/info/lfs/objects/%x", sum):                    "git",
		fmt.Sprintf("/dists/a/by-hash/SHA256/%x", sum):                    "apt",
	} {
		for _, said := range []string{"", `Cache-Control: max-age=31536000|Etag: "1"`} {
			n, say := startSaying(t, withProfile(profile))
			say(utterance{200, said, body})
			n.expectBody(body, "GET "+target)
			before := len(n.calls())
			if r := n.expect(200, "HEAD "+target); len(n.calls()) != before+1 {
				t.Errorf("%s, %q: %d calls for %s", target, said, len(n.calls())-before, r)
			}
			if r := n.expectBody(body, "GET "+target); !r.hit() {
				t.Errorf("%s, %q: the GET gets %s", target, said, r)
			}

			say(unavailable)
			n.expect(200, "HEAD "+target)

			n, say = startSaying(t, withProfile(profile))
			say(utterance{200, said, body})
			n.expect(200, "HEAD "+target)
			n.expectBody(body, "GET "+target)
			say(utterance{status: 404})
			n.expect(404, "HEAD "+target)
			n.expect(404, "GET "+target)
		}
	}
}
