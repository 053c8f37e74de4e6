package link

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"

	"github.com/edgecache/edgecache/internal/base/durable"
)

// load reads a file of this package, if it is there.
func load(file string, v any) error {
	text, err := os.ReadFile(file)
	if file == "" || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(text, v)
	}
	if err != nil {
		return fmt.Errorf("%s: %w; restore or delete it", file, err)
	}
	return nil
}

func save(file string, v any, log *slog.Logger) {
	if file == "" {
		return
	}
	if err := durable.WriteFile(file, withJSON(nil, v)); err != nil {
		log.Warn("a restart will forget what this node has learned of its cluster", "err", err)
	}
}
