package placement

import (
	"testing"
	"time"
)

func TestProgressOutlastsOnlyAShortStop(t *testing.T) {
	p := Progress{Seed: 7}
	p.Mark(1, 100)
	p.Mark(2, 300)
	p.Reopen(200)
	text := p.Stop(1000)
	if want := `{"seed":7,"stopped":1000,"marks":[{"roster":2,"before":200},{"roster":1,"before":100}]}`; text != want {
		t.Errorf("%s, want %s", text, want)
	}
	if got, ok := Resume(text, 2000); !ok || got.Seed != 7 || got.Before(2) != 200 || got.Before(3) != 0 {
		t.Errorf("%+v, %t", got, ok)
	}
	for _, text := range []string{text, "", "{"} {
		if got, ok := Resume(text, 2*time.Hour.Milliseconds()); ok {
			t.Errorf("%q gives %+v", text, got)
		}
	}
}
