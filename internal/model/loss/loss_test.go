package loss_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/registry"
)

func TestALimitIsAPercentage(t *testing.T) {
	for _, text := range []string{"", "10", "0.1", "-1%", "100.1%", "NaN%", "1e1%", "10 %", "%"} {
		if _, err := loss.Parse(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestTheWorstLossAboveTheLimitRefuses(t *testing.T) {
	losses := []registry.PluginLoss{{What: "requests"}, {What: "names", Lost: 1, Of: 4}, {What: "instances", Lost: 2, Of: 3, Usual: true}}
	if got := (loss.Limit{}).Refusal("v", losses); got != "" {
		t.Errorf("by default: %s", got)
	}
	for text, want := range map[string]string{"0": "66.7%, and the limit is 0%", "66.6%": "loses 2 of 3 instances", "66.7%": "", "100%": ""} {
		limit, err := loss.Parse(text)
		if got := limit.Refusal("v", losses); err != nil || (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: %q, %v; want %q", text, got, err, want)
		}
	}
}
