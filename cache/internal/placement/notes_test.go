package placement

import (
	"testing"
	"time"
)

func TestNewsOfReadsIsPassedOnOnce(t *testing.T) {
	own := time.Unix(1e9, 0)
	var n Note
	for i, c := range []struct {
		after                    time.Duration
		muchRead, news, staysHot bool
	}{
		{time.Minute, false, false, false},
		{time.Minute, true, true, true},
		{2 * time.Minute, true, false, true},
		{time.Hour, true, true, true},
		{time.Hour, false, false, true},
		{9 * time.Hour, false, true, false},
	} {
		if news := n.Hear(own.Add(c.after), c.muchRead, own); news != c.news || n.MuchRead != c.staysHot {
			t.Errorf("step %d: news %t, %+v", i, news, n)
		}
	}
}
