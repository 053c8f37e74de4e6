package textfile_test

import (
	"testing"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

func TestAVariableStandsForTheFileOfASecret(t *testing.T) {
	t.Setenv("MADE_UP", "s3cret\r\n")
	if got, err := textfile.ReadSecret("${env.MADE_UP}"); got != "s3cret" || err != nil {
		t.Errorf("ReadSecret = %q, %v", got, err)
	}
	if got, err := textfile.Read("${env.MADE_UP}"); err == nil {
		t.Errorf("Read = %q, although it is for files without secrets", got)
	}
	for _, path := range []string{"${env.MADE_UP}/a", "./${env.MADE_UP}", "${env.MADE_UP}${env.MADE_UP}"} {
		if _, ok := textfile.Variable(path); ok {
			t.Errorf("%s counts as a variable", path)
		}
	}
	t.Setenv("MADE_UP", "")
	if _, err := textfile.ReadSecret("${env.MADE_UP}"); err == nil || err.Error() != "the environment has no variable MADE_UP" {
		t.Errorf("an empty variable: %v", err)
	}
}
