package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestTheLogOfH2loadIsCounted(t *testing.T) {
	const good = "1798747200000000\t200\t95\n"
	file := filepath.Join(t.TempDir(), "log")
	for log, want := range map[string]float64{good + good: 2, good + "1798747200000001\t502\t200\n": 0, good + "1798747200000001\t-1\t7\n": 0} {
		if err := os.WriteFile(file, []byte(log), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := answersInLog(file); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q has %v answers, %v; want %v", log, got, err, want)
		}
	}
}
