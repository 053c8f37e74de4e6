package releases

import (
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"
)

func TestAReleaseHasItsNumberHoweverItWasBuilt(t *testing.T) {
	for reported, want := range map[string]string{
		"918ffa7": "0.1", "08b8249": "0.2", "devel-019b8db889d1": "0.3", "v0.0.0-20261228115454-019b8db889d1": "0.3",
		"4cdbddc": "0.4", "4cdbddcb": "0.4", "42eff92a": "0.5", "0.5-dev+42eff92a": "0.5", "0.6-dev+d343d4fe": "0.6", "0.7-dev+e2d6a81c": "0.7",
		"0.8-dev+ae658a94": "0.8", "0.9-dev+11b3e1b5": "0.9",
	} {
		if got := Number(reported); got != want {
			t.Errorf("Number(%q) = %q, want %s", reported, got, want)
		}
	}
	for _, other := range []string{"", "4", "devel", "4cdbddcb-dirty", "4cdbddc0", "0.4", "0.5-dev", "0.5-dev+4cdbddcb", "0.5-dev+42eff92a-dirty", "v1.2.3"} {
		if got := Number(other); got != other {
			t.Errorf("Number(%q) = %q", other, got)
		}
	}
}

func TestEveryBuildHasANumber(t *testing.T) {
	dev := OfBuild(nil)
	const pseudo = "v0.0.0-20270101000000-0123456789ab"
	git := func(modified string) []debug.BuildSetting {
		return []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef"}, {Key: "vcs.modified", Value: modified}}
	}
	for _, row := range []struct {
		module   string
		settings []debug.BuildSetting
		want     string
	}{
		{"", nil, dev},
		{"(devel)", nil, dev},
		{pseudo, nil, dev + "+01234567"},
		{"v0.5.1-0.20270101000000-0123456789ab", nil, dev + "+01234567"},
		{"(devel)", git("false"), dev + "+01234567"},
		{pseudo + "+dirty", git("true"), dev + "+01234567-dirty"},
		{"v0.5.0", nil, "v0.5.0"},
		{"v0.5.0+dirty", git("true"), dev + "+01234567-dirty"},
	} {
		if got := OfBuild(&debug.BuildInfo{Main: debug.Module{Version: row.module}, Settings: row.settings}); got != row.want {
			t.Errorf("%q, %v: %s, want %s", row.module, row.settings, got, row.want)
		}
	}
}

func TestTheManualHasTheSameNumbers(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/versions.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile("(?m)^\\| ([0-9.]+) \\| `([0-9a-f]+)` \\|").FindAllStringSubmatch(string(page), -1)
	for _, row := range rows {
		number := row[1]
		if got := Number(row[2]); got != number || strings.HasPrefix(OfBuild(nil), number+"-") {
			t.Errorf("the release %s is %s for the program, which calls itself %s", number, got, OfBuild(nil))
		}
	}
	if len(rows) < len(numbers) {
		t.Errorf("the manual has %d releases, the program %d", len(rows), len(numbers))
	}
}
