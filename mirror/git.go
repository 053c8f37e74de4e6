package mirror

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strings"
)

// The protocols of git and Git LFS do four things that no header announces. They are known by their media types.
const (
	gitWants         = "application/x-git-upload-pack-request"
	gitAdvertisement = "application/x-git-receive-pack-advertisement"
	lfsBatch         = "application/vnd.git-lfs+json"
)

// maxWants bounds the request of a clone, which names each branch and tag. In base64 it fits a frame from a leaf.
const maxWants = 512 << 10

// BeginsPush reports whether a response is the first step of a push. The origin refuses a push that builds on an old one.
func BeginsPush(response http.Header) bool { return MediaType(response) == gitAdvertisement }

// AsksToUpload reports whether a read with a body may be a batch of Git LFS whose answer lets the client
// write. A body that is cut short counts as one.
func AsksToUpload(target string, body []byte) bool {
	if path, _, _ := strings.Cut(target, "?"); !strings.HasSuffix(path, "/objects/batch") {
		return false
	}
	var batch struct{ Operation string }
	return json.Unmarshal(body, &batch) != nil || batch.Operation != "download" || bytes.Contains(body, []byte(`"upload"`))
}

// IsBatch reports whether a response is one of Git LFS. Such a one names the headers for the next requests,
// and Gitea and GitLab repeat the request's own login there.
func IsBatch(response http.Header) bool { return MediaType(response) == lfsBatch }
