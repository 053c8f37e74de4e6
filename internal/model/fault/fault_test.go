package fault

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// declared returns the values of the constants of a type in a source file.
func declared(t *testing.T, file, typeName string) (values []string) {
	t.Helper()
	source, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, found := range regexp.MustCompile(typeName+` = "(\w+)"`).FindAllStringSubmatch(string(source), -1) {
		values = append(values, found[1])
	}
	return values
}

func documented(t *testing.T, head string) (values []string) {
	t.Helper()
	t.Chdir("..") // ManualRows looks two folders up
	for _, row := range testkit.ManualRows(t, "reference/faults.md", head) {
		values = append(values, testkit.CodeSpans(row[0])...)
	}
	return values
}

func TestEachKindHasASummaryAndIsInTheManual(t *testing.T) {
	kinds := declared(t, "fault.go", "Kind")
	if len(kinds) != len(Kinds()) {
		t.Errorf("there are the kinds %v, and summaries of %v", kinds, Kinds())
	}
	testkit.SameWords(t, "the kind", kinds, documented(t, "| kind | subject | meaning |"))
}

func TestEachCauseHasARemedyAndIsInTheManual(t *testing.T) {
	causes := declared(t, "cause.go", "Cause")
	testkit.SameWords(t, "the cause", causes, documented(t, "| cause | meaning |"))
	for _, name := range causes {
		cause := Cause(name)
		remedy := Server{Noun: "origin", Section: "registries.api"}.Remedy(cause)
		if remedy == "" && cause != MembersCredential || strings.ContainsAny(remedy, "{`") {
			t.Errorf("%s: %q", cause, remedy)
		}
		if strings.HasPrefix(remedy, "start ") != (cause == ConnectionRefused) {
			t.Errorf("%s: %q; only a server that does not listen needs a start", cause, remedy)
		}
	}
	if remedy := (Server{}).Remedy(Unknown); remedy != "" {
		t.Errorf("an unknown cause has the remedy %q", remedy)
	}
}
