package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// keep writes the events of a tier to a file below folder. Each line has an action, a
// package, a test or "-", and the seconds or the output.
func keep(t *testing.T, folder, tier string, lines ...string) {
	t.Helper()
	var text []byte
	for _, line := range lines {
		words := append(strings.SplitN(line, " ", 4), "0")
		e := map[string]any{"Action": words[0], "Package": words[1], "Test": strings.Trim(words[2], "-")}
		if words[0] == "output" {
			e["Output"] = words[3] + "\n"
		} else {
			e["Elapsed"] = json.Number(words[3])
		}
		encoded, err := json.Marshal(e)
		if err != nil {
			t.Fatal(err)
		}
		text = append(append(text, encoded...), '\n')
	}
	if err := os.MkdirAll(filepath.Join(folder, tier), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(folder, tier, "1.json"), text, 0o600); err != nil {
		t.Fatal(err)
	}
}
