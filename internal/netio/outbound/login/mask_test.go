package login

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
)

func masked(body io.Reader) io.Reader {
	answer := &http.Response{Body: io.NopCloser(body)}
	mask(answer, [][]byte{[]byte("abab/c")})
	return answer.Body
}

func FuzzASecretIsMaskedWhereverABodyIsSplit(f *testing.F) {
	const text = "ababab/c abab/cabab/c abab/"
	for at := range len(text) {
		f.Add(text[:at], text[at:])
	}
	f.Fuzz(func(t *testing.T, first, second string) {
		want := strings.ReplaceAll(first+second, "abab/c", "******")
		if err := iotest.TestReader(masked(io.MultiReader(strings.NewReader(first), strings.NewReader(second))), []byte(want)); err != nil {
			t.Error(err)
		}
	})
}

func TestAStreamIsPassedOnUpToWhatMayBeASecret(t *testing.T) {
	broken := errors.New("broken")
	in, out := io.Pipe()
	body, buffer := masked(in), make([]byte, 100)
	go out.Write([]byte("event\nabab/"))
	if n, err := body.Read(buffer); string(buffer[:n]) != "event\n" || err != nil {
		t.Errorf("%q, %v", buffer[:n], err)
	}
	out.CloseWithError(broken)
	if n, err := body.Read(buffer); n != 0 || !errors.Is(err, broken) {
		t.Errorf("%q, %v", buffer[:n], err)
	}
}
