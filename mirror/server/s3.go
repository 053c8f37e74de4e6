package server

import (
	"bytes"
	"net/http"
	"strings"

	"github.com/edgecache/edgecache/mirror"
)

// signsMoreThanItsURL reports whether a read has a signature of S3 or Cloud Storage that would not fit a
// fetch, which is a GET without the client's ranges, conditions and codings.
func (r *request) signsMoreThanItsURL() bool {
	scheme, parameters, _ := strings.Cut(r.get("Authorization"), " ")
	if scheme == "AWS" || strings.HasPrefix(scheme, "AWS4-") || strings.HasPrefix(scheme, "GOOG4-") {
		// It covers the time too, so only a handler's own requests can find their entry again.
		return !r.fields.Marked(mirror.MarkLogin, "Authorization") || r.signsMoreThanAFetch(parameters)
	}
	_, query, asks := strings.Cut(r.target, "?")
	if !asks {
		return false
	}
	for pair := range strings.SplitSeq(query, "&") {
		switch name, value, _ := strings.Cut(pair, "="); name {
		case "AWSAccessKeyId", "GoogleAccessId":
			return r.method == http.MethodHead
		case "X-Amz-SignedHeaders", "X-Goog-SignedHeaders":
			return r.signsMoreThanAFetch(value)
		}
	}
	return false
}

func (r *request) signsMoreThanAFetch(signedHeaders string) bool {
	changed := strings.Contains(signedHeaders, "range") || strings.Contains(signedHeaders, "if-") || strings.Contains(signedHeaders, "accept-encoding")
	return r.method == http.MethodHead || changed
}

// lowerMetadata restores the lower case in which S3 names an object's metadata in a head. The parser has
// changed it, and boto3 hands the names to its callers as they come.
func lowerMetadata(head []byte) {
	for {
		at := bytes.Index(head, []byte("X-Amz-Meta-"))
		if at < 0 {
			return
		}
		for i := at; at > 0 && head[at-1] == '\n' && head[i] != ':'; i++ {
			if 'A' <= head[i] && head[i] <= 'Z' {
				head[i] += 'a' - 'A'
			}
		}
		head = head[at+1:]
	}
}
