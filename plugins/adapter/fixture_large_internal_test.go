package adapter

import "testing"

func TestTheMainListOfAnAnswerIsLengthened(t *testing.T) {
	for text, want := range map[string]string{
		`[{"id": "a", "tags": [{}]} ]`:                          `[{"id": "a", "tags": [{}]},{"id": "1-a", "tags": [{}]},{"id": "2-a", "tags": [{}]} ]`,
		`{"x":[{}],"in":{"all":[{"hostId":"a"},{}]},"n":1e999}`: `{"x":[{}],"in":{"all":[{"hostId":"a"},{},{"hostId":"2-a"}]},"n":1e999}`,
		`["db", "web"]`: "", `[{},{},{}]`: "", `[{}`: "", `<a/>`: "", ``: "",
	} {
		got, n := lengthened(text, 3)
		if want == "" && (got != text || n != 0) {
			t.Errorf("%s: %s, %d, want no change", text, got, n)
		} else if want != "" && (got != want || n != 3) {
			t.Errorf("%s: %s, %d, want %s", text, got, n, want)
		}
	}
}
