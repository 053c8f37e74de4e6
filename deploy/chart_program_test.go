package deploy_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestTheChartFollowsTheProgram(t *testing.T) {
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	version := strings.TrimSpace(read("../internal/model/releases/development.txt"))
	if !strings.Contains(read("chart/Chart.yaml"), `appVersion: "`+version+`"`) {
		t.Errorf("the chart's appVersion is not %s", version)
	}
	allowed := regexp.MustCompile(`"enum": \["node".*`).FindString(read("chart/values.schema.json"))
	for _, section := range regexp.MustCompile(`(?m)^(\w+):`).FindAllStringSubmatch(read("../edgecache.sample.yaml"), -1) {
		if !strings.Contains(allowed, `"`+section[1]+`"`) {
			t.Errorf("the chart refuses config.%s", section[1])
		}
	}
}
