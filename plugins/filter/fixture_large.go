package filter

import (
	"fmt"
	"log/slog"
	"maps"

	"github.com/edgecache/edgecache/plugins/guest"
)

// RunLarge sends the fixture's requests again, for a service with n instances. Any verdict
// will do, and the error is that of the first call that fails. size says what was tried,
// and is "" if the fixture has nothing to enlarge.
func (f *Fixture) RunLarge(m *guest.Module, n int, logger *slog.Logger) (size string, err error) {
	instances, _ := f.Service["instances"].([]any)
	enlarges := 0 < len(instances) && len(instances) < n
	if !enlarges || f.Init != "" {
		return "", nil
	}
	large := Fixture{Service: maps.Clone(f.Service)}
	large.Service["instances"] = copies(instances, n)
	if err := large.readRecord(); err != nil {
		return "", nil // no node has such a record either
	}
	large.record.Key.Registry = f.record.Key.Registry
	large.record.Seal(1)
	t, err := NewTrial(m, f.Config, false, logger)
	if err != nil {
		return "", err
	}
	defer t.Close()
	for i := range f.Cases {
		c := &f.Cases[i]
		if c.Error != "" {
			continue
		}
		size = fmt.Sprintf("%d instances", n)
		if _, err := t.Call(large.record, c); err != nil {
			return size, fmt.Errorf("%s: %w", c.Name, err)
		}
	}
	return size, nil
}

// copies repeats instances until there are n. The copies differ only in their ids.
func copies(instances []any, n int) []any {
	list := append(make([]any, 0, n), instances...)
	for i := len(list); i < n; i++ {
		original, _ := instances[i%len(instances)].(map[string]any)
		in := map[string]any{}
		maps.Copy(in, original)
		id, _ := in["id"].(string)
		in["id"] = fmt.Sprintf("%s~%d", id, i)
		list = append(list, in)
	}
	return list
}
