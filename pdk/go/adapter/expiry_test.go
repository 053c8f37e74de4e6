//go:build !wasip1

package edgecache

import (
	"maps"
	"testing"
	"time"
)

func TestAnExpiryBelongsToTheAnswerOrTheNextUpsert(t *testing.T) {
	registered(func(name, _ string) (Answer, error) {
		if name == "leased" {
			ExpiresIn(1500 * time.Millisecond)
		}
		return Found([]byte(`{}`), ""), nil
	}, nil, func(p *Poll) (time.Duration, error) {
		ExpiresIn(time.Minute)
		p.Upsert("leased", []byte(`{}`))
		p.Upsert("web", []byte(`{}`))
		ExpiresIn(-time.Second)
		p.Upsert("over", []byte(`{}`))
		return 0, nil
	})
	if leased, web := Lookup("leased", ""), Lookup("web", ""); leased.ExpiresIn != 1500*time.Millisecond || web.ExpiresIn != 0 {
		t.Errorf("the look-ups give %+v and %+v", leased, web)
	}
	want := map[string]time.Duration{"leased": time.Minute, "over": time.Millisecond}
	if got := Follow("").ExpiresIn; !maps.Equal(got, want) {
		t.Errorf("the poll gives %v, want %v", got, want)
	}
}
