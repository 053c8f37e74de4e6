package server_test

import (
	"strings"
	"testing"
)

func TestABlobMayHaveADigestThatOnlyItsClientComputes(t *testing.T) {
	n, say := startSaying(t, withProfile("images"))
	blob := "GET /v2/a/blobs/blake3:" + strings.Repeat("cd", 32)
	say(utterance{200, "Content-Type: application/octet-stream", "layer"})
	n.expectBody("layer", blob)
	if r := n.expectBody("layer", blob); r.hit() {
		t.Errorf("nothing has proved the bytes of %s", r)
	}
	n.expect(502, "GET /v2/a/manifests/blake3:"+strings.Repeat("cd", 32))
	say(utterance{200, "Content-Type: text/html", "<html>log in"})
	n.expectBody("layer", blob)
}
