package server

import "testing"

func FuzzRange(f *testing.F) {
	for _, seed := range []string{"bytes=0-0", "bytes=5-", "bytes=-5", "bytes=-0", "bytes=1-99999999999999999999", "bytes=0-1,3-4"} {
		f.Add(seed, uint16(10))
	}
	f.Fuzz(func(t *testing.T, text string, size uint16) {
		if from, to, ok := parseRange(text, int64(size)+1); ok && (from < 0 || from > to || to > int64(size)+1) {
			t.Errorf("%q of %d bytes: from %d to %d", text, int64(size)+1, from, to)
		}
		spans, _ := parseRanges(text, int64(size)+1)
		left := int64(size) + 1
		for _, s := range spans {
			left -= s.to - s.from
			if s.from < 0 || s.from >= s.to || s.to > int64(size)+1 || left < 0 {
				t.Errorf("%q of %d bytes: %v", text, int64(size)+1, spans)
			}
		}
	})
}
