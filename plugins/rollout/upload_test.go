package rollout_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins/artifact"
)

func TestUploadsAreBoundedAndChecked(t *testing.T) {
	inCluster(t, func(c *cluster, a, _, _ *node) {
		sum := func(digit string) string { return strings.Repeat(digit, 64) }
		refused := func(err error, want string) {
			t.Helper()
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
		}
		for _, digit := range "12345" {
			if err := a.member.Upload(sum(string(digit)), 0, []byte("x")); err != nil {
				t.Fatal(err)
			}
		}
		refused(a.member.Upload("..", 0, nil), "64 hexadecimal digits")
		refused(a.member.Upload(sum("5"), 2, nil), "the node has 1 bytes")
		refused(a.member.Upload(sum("5"), artifact.MaxModule, []byte("x")), "at most")
		_, err := a.member.Start(c.t.Context(), ask{Plugin: "p", SHA256: sum("1")})
		refused(err, "no module with the sha256")
		_, err = a.member.Start(c.t.Context(), ask{Plugin: "p", SHA256: sum("2")})
		refused(err, "is expected")
	})
}
