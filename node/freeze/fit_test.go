package freeze_test

import (
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// The tests' stale_if_error is three hours.
func TestAFreezeWithoutALengthFitsStaleIfError(t *testing.T) {
	collapsed(t, func(t *testing.T, n *node, before time.Time) {
		n.freeze(registry.FreezeRequest{At: before, For: 150 * time.Minute})
		time.Sleep(145 * time.Minute)
		if got := n.faults(); !strings.HasSuffix(got, "--extend --force`") {
			t.Errorf("the remedy is %s", got)
		}
		f := n.freeze(registry.FreezeRequest{}).Freeze
		if lasts := f.Until.Sub(f.Oldest); lasts > 3*time.Hour || lasts < 3*time.Hour-5*time.Second {
			t.Errorf("the oldest record is served for %s", lasts)
		}
		n.want("payroll", -1, "10 frozen")
	})
}
