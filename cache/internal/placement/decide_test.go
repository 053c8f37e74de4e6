package placement

import (
	"testing"
	"time"
)

func TestDecide(t *testing.T) {
	const lag = time.Hour
	for name, c := range map[string]struct {
		own     *Offer
		offered Offer
		want    Need
	}{
		"the replica has nothing":          {nil, Offer{Age: 9 * lag}, Whole},
		"it has an older version":          {&Offer{Content: "a", Age: 2}, Offer{Content: "b", Age: 1}, Whole},
		"it has a newer one":               {&Offer{Content: "a", Age: 1}, Offer{Content: "b", Age: 2}, Nothing},
		"its newer one is invalidated":     {&Offer{Content: "a", Age: 1, Invalidated: true}, Offer{Content: "b", Age: 2}, Nothing},
		"the same, confirmed a bit later":  {&Offer{Age: time.Minute}, Offer{}, Nothing},
		"the same, confirmed much later":   {&Offer{Age: lag}, Offer{}, Head},
		"the same, after an invalidation":  {&Offer{Age: 1, Invalidated: true}, Offer{}, Head},
		"a redirect to another place":      {&Offer{Head: "a", Age: 1}, Offer{Head: "b"}, Head},
		"a 404 for content that it has":    {&Offer{Content: "a", Age: 1}, Offer{ImpliesPurge: true}, Purge},
		"content from before its own 404":  {&Offer{ImpliesPurge: true}, Offer{Content: "a", Age: 1}, Nothing},
		"content that was published since": {&Offer{ImpliesPurge: true, Age: 1}, Offer{Content: "a"}, Whole},
	} {
		if got := Decide(c.own, c.offered, lag); got != c.want {
			t.Errorf("%s: need %d, want %d", name, got, c.want)
		}
	}
}
