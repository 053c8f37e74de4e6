package textfile_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestASecretIsWhatSomebodySees(t *testing.T) {
	for _, text := range []string{"s3cret", "s3cret\n", " s3cret \r\n", "\n\ns3cret\n\n", "# of the node\ns3cret\n"} {
		if got, err := textfile.ParseSecret([]byte(text)); got != "s3cret" || err != nil {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
	if got, err := textfile.ParseSecret([]byte("#1 secret\n")); got != "#1 secret" || err != nil {
		t.Errorf("a secret that begins with #: %q, %v", got, err)
	}
	for text, want := range map[string]string{
		"": "0 lines", "# a\n# b\n": "0 lines", "s3cret\ns4cret\n": "2 lines",
		"\ns3c\u200bret\n": "line 2: character 4 is invisible (U+200B)", "s3c\x00ret": "line 1: character 4 is invisible (U+0000)",
	} {
		_, err := textfile.ParseSecret([]byte(text))
		if err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "s3c") {
			t.Errorf("%q: %v, want %q and nothing of the secret", text, err, want)
		}
	}
}

// What is around a secret does not matter. A secret with an invisible character
// is refused, and no error reveals the secret.
func TestASecretIsTheSameInAllSpellings(t *testing.T) {
	const letters = "abcXYZ0189+/=-_.:#é"
	around := []string{"", "\n", "  \n", "# of the node\n", "\t"}
	for seed := range uint64(1000) {
		s := registrytest.Speller{Rand: rand.New(rand.NewPCG(seed, 1))}
		secret := []rune("s")
		for range 15 + s.IntN(30) {
			secret = append(secret, []rune(letters)[s.IntN(len([]rune(letters)))])
		}
		before, behind := around[s.IntN(len(around))], around[s.IntN(3)]
		read := func(secret string) (string, error) {
			return textfile.ParseSecret(textfile.Decode(s.File(before + secret + behind)))
		}
		if got, err := read(string(secret)); got != string(secret) || err != nil {
			t.Fatalf("seed %d: %q between %q and %q is read as %q, %v", seed, string(secret), before, behind, got, err)
		}
		at := len(secret) / 2
		unseen := []string{"\u200b", "\ufeff", "\u00ad", "\u202e", "\x1b"}[s.IntN(5)]
		got, err := read(string(secret[:at]) + unseen + string(secret[at:]))
		if err == nil || strings.Contains(err.Error(), string(secret[at:])) || strings.Contains(err.Error(), string(secret[:at])) {
			t.Fatalf("seed %d: %q within the secret: %q, %v", seed, unseen, got, err)
		}
	}
}

func TestASecretInThePlaceOfItsFileIsNotRepeated(t *testing.T) {
	for _, path := range []string{"s3cret", "a/s3cret=", strings.Repeat("s3cret.", 100)} {
		if _, err := textfile.ReadSecret(path); err == nil || strings.Contains(err.Error(), "s3cret") || !strings.Contains(err.Error(), "the path of a file expected") {
			t.Errorf("%.20s: %v", path, err)
		}
	}
	if _, err := textfile.ReadSecret("/nowhere/token"); err == nil || !strings.Contains(err.Error(), "/nowhere/token") {
		t.Errorf("a path: %v", err)
	}
}
