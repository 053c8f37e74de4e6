package file

import (
	"time"

	"github.com/edgecache/edgecache/registry"
)

// NeverLook keeps watches from looking at the files without a file event.
func (s *Source) NeverLook() { s.alive = time.Hour }

// Parse reads one file and returns what it holds as records.
func Parse(data []byte, format string) ([]*registry.Record, error) {
	c := &content{found: found{path: "file.yaml"}}
	var err error
	if c.parsed, err = parse(data, c.path, format); err != nil {
		return nil, err
	}
	c.nameGroups("")
	c.names, c.read = c.services(), true
	s := combine([]*content{c}, true)
	var records []*registry.Record
	for _, name := range s.names {
		if s.unread[name] != nil {
			return records, s.unread[name]
		}
		records = append(records, s.records[name])
	}
	if len(s.dataErrors) > 0 {
		return records, s.dataErrors[0].Err
	}
	return records, nil
}
