package http_test

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http"
)

func TestATokenThatWasHashedWithItsLineBreakIsToldSo(t *testing.T) {
	url := openAdmin(t, newContractNode(), func(_ *http.Options, a *http.AdminOptions) {
		a.Tokens = []http.Token{{Name: "ops", SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte("right\n"))), Scopes: []string{"admin"}}}
	})
	for token, told := range map[string]bool{"right": true, "wrong": false} {
		resp, answer := request(t, "GET", url+"/v1/status", "Authorization: Bearer "+token, "")
		if resp.StatusCode != 401 || strings.Contains(answer, "line break") != told {
			t.Errorf("token %s: %s %s", token, resp.Status, answer)
		}
	}
}
