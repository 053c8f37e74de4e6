package loadcmd

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/load"
)

// save writes the files that were asked for.
func (f *loadFlags) save(r *load.Result) error {
	if f.saveJSON != "" {
		text, err := json.MarshalIndent(r, "", "  ")
		if err == nil {
			err = os.WriteFile(f.saveJSON, append(text, '\n'), 0o644)
		}
		if err != nil {
			return fmt.Errorf("--save: %w", err)
		}
	}
	if f.saveSVG != "" {
		if err := os.WriteFile(f.saveSVG, r.SVG(loadTitle(r)), 0o644); err != nil {
			return fmt.Errorf("--svg: %w", err)
		}
	}
	return nil
}

// writable returns an error if a file cannot be written. It leaves the file as it is,
// which --compare may name too.
func writable(flag, path string) error {
	info, absent := os.Lstat(path)
	if path == "" || absent == nil && info.Mode()&os.ModeNamedPipe != 0 { // its reader would take this for the end
		return nil
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o644)
	if err == nil {
		err = file.Close()
	}
	if err == nil && absent != nil {
		err = os.Remove(path)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", flag, err)
	}
	return nil
}

// sparesInputs returns an error if a result would replace a file that the test reads.
// Only --save may replace the file of --compare.
func (f *loadFlags) sparesInputs() error {
	inputs := []string{f.requestsPath(), f.from, f.request.bodyFile}
	for _, value := range slices.Concat(f.request.body, f.request.headers) {
		if path, inFile := strings.CutPrefix(value, "@"); inFile {
			inputs = append(inputs, path)
		}
	}
	for _, input := range inputs {
		if sameRegularFile(f.saveJSON, input) {
			return fmt.Errorf("--save would overwrite %s, which the test reads", input)
		}
	}
	for _, input := range append(inputs, f.compare) {
		if sameRegularFile(f.saveSVG, input) {
			return fmt.Errorf("--svg would overwrite %s, which the test reads", input)
		}
	}
	return nil
}

func sameRegularFile(a, b string) bool {
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	if errA != nil || errB != nil {
		return false
	}
	return x.Mode().IsRegular() && os.SameFile(x, y)
}
