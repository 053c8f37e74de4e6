package stranger

import (
	"encoding/base64"
	"encoding/hex"
	"math/rand/v2"
	"testing"
)

func TestWhatAURLNeeds(t *testing.T) {
	const digest = "9f86d081884c7d659a2feaa0c55ad015"
	for _, c := range []struct {
		target string
		kind   Kind
		want   need
	}{
		{"/", Page, oneView}, {"/wiki/Special:RecentChangesLinked", Page, oneView}, {"/2024-01-05-how-to-use-http2-in-go", Page, oneView},
		{"/wiki/%E6%97%A5%E6%9C%AC%E8%AA%9E%E3%81%AE%E6%AD%B4%E5%8F%B2", Page, oneView}, {"/docs/git-reset", Page, oneView}, {"/k8s-and-s3-guide", Page, oneView}, {"/Windows10InstallationGuide", Page, oneView},
		{"/doku.php?id=start", Page, severalVisitors}, {"/pixel.gif?n=1", File, severalVisitors},
		{"/style.css?ver=6.1", DatedFile, oneView}, {"/avatars/" + digest + "?size=48", LastingFile, oneView}, {"/i/" + digest, DatedFile, severalVisitors},
		{"/s/" + digest, Page, never}, {"/a?x=" + digest, Page, never}, {"/reset/k3x9", Page, never}, {"/user/logout", Page, never},
		{"/d/00000000-0000-4000-8000-000000000000", Page, never}, {"/a.png?signature=1", LastingFile, never},
	} {
		if got := needOf(&View{Target: c.target, Kind: c.kind}); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

func TestRandomTokensLookLikeTokens(t *testing.T) {
	random, token, missed := rand.NewChaCha8([32]byte{}), make([]byte, 16), 0
	for range 1000 {
		_, _ = random.Read(token)
		if !hasToken("/"+hex.EncodeToString(token)) || !hasToken("/"+base64.RawURLEncoding.EncodeToString(token)) {
			missed++
		}
	}
	if missed > 5 {
		t.Errorf("%d of 1000 tokens pass for titles", missed)
	}
}
