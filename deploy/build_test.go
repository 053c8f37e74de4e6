package deploy_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func textOf(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func neededGo(t *testing.T) string {
	t.Helper()
	return regexp.MustCompile(`(?m)^go (\d+\.\d+)`).FindStringSubmatch(textOf(t, "go.mod"))[1]
}

func TestImagesAreBuiltWithTheGoOfTheModule(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"Dockerfile", ".github/workflows/ci.yml"} {
		if want := "golang:" + neededGo(t); !strings.Contains(textOf(t, path), want) {
			t.Errorf("%s does not use %s", path, want)
		}
	}
}

func TestTheKeysOfComposeStayOutOfImagesAndCommits(t *testing.T) {
	t.Parallel()
	for path, line := range map[string]string{".dockerignore": "cluster", ".gitignore": "/cluster/"} {
		if !strings.Contains(textOf(t, path), "\n"+line+"\n") {
			t.Errorf("%s lacks %s", path, line)
		}
	}
}

func TestAGoThatCannotBuildIsRefusedWithAdvice(t *testing.T) {
	for version, refused := range map[string]bool{"1.9": true, "1.19.8": true, neededGo(t) + ".1": false, "1.27.2": false, "1.28rc1": true, "1.100": true} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "go"), []byte("#!/bin/sh\necho go version go"+version+" linux/amd64\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		check := exec.Command("../scripts/check-go")
		check.Env = []string{"PATH=" + dir + string(filepath.ListSeparator) + os.Getenv("PATH")}
		out, err := check.CombinedOutput()
		if (err != nil) != refused || strings.Contains(string(out), "needs Go "+neededGo(t)+" to 1.27") != refused {
			t.Errorf("Go %s: %v %s", version, err, out)
		}
	}
}
