package httpjson

import (
	"encoding/json"
	"fmt"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/targets"
)

// targetGroups adds the targets of a group, or of a list of groups, as
// instances. The group's labels become their metadata. A target that an earlier
// group had is left out.
func targetGroups(part json.RawMessage, rec *registry.Record, seen map[string]bool) error {
	groups, dataErrors, err := targets.Read(part)
	if err != nil {
		return fmt.Errorf("target group: %w", err)
	}
	rec.DataErrors = append(rec.DataErrors, dataErrors...)
	for _, group := range groups {
		rec.DataErrors = append(rec.DataErrors, group.DataErrors...)
		metadata := registry.MetadataOf(group.Labels)
		for _, target := range group.Targets {
			if seen[target.Text] {
				continue
			}
			seen[target.Text] = true
			rec.Instances = append(rec.Instances, registry.Instance{
				ID: target.Text, Endpoints: []registry.Endpoint{target.Endpoint}, Weight: registry.DefaultWeight, Metadata: metadata,
			})
		}
	}
	return nil
}
