package httpjson

import (
	"encoding/json"
	"fmt"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/targets"
)

// targetGroups adds the targets of a group, or of a list of groups, as
// instances. The group's labels become their metadata.
func targetGroups(part json.RawMessage, rec *registry.Record) error {
	groups, dataErrors, err := targets.Read(part)
	if err != nil {
		return fmt.Errorf("target group: %w", err)
	}
	rec.DataErrors = append(rec.DataErrors, dataErrors...)
	for _, group := range groups {
		rec.DataErrors = append(rec.DataErrors, group.DataErrors...)
		rec.Instances = append(rec.Instances, group.Instances("")...)
	}
	return nil
}
