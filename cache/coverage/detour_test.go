package coverage_test

import (
	"testing"

	"github.com/edgecache/edgecache/internal/model/traffic"
)

func TestAListFailsUntilItIsScanned(t *testing.T) {
	reads := readsOf(100, func(int) string { return "a.tgz#" })
	reads[0].Name, reads[0].Scan = "index.yaml#", new(traffic.Scan)
	if got := forecast(reads); got.Answered == got.Reads || got.Groups[0].Cause != "unscanned" {
		t.Errorf("got %+v", got)
	}
}
