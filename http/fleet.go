package http

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

const defaultFleetRows = 100

var fleetParameters = parameterSet{once: []string{"q", "parent", "limit", "after", "absent"}}

// fleet answers GET /v1/fleet.
func (s *Server) fleet(c *call) error {
	q, err := fleetQuery(c)
	if err != nil {
		return err
	}
	var fleet registry.Fleet
	if s.deps.Fleet != nil {
		fleet = s.deps.Fleet(s.base, q)
	}
	fleet.Members, fleet.Leaves = orEmpty(fleet.Members), orEmpty(fleet.Leaves)
	return writeJSON(c, fasthttp.StatusOK, fleet)
}

func fleetQuery(c *call) (registry.FleetQuery, error) {
	q := registry.FleetQuery{Limit: defaultFleetRows}
	if err := c.parse(&fleetParameters); err != nil {
		return q, err
	}
	for _, p := range c.params {
		var err error
		switch value := strings.Clone(p.value); {
		case len(value) > 256: // it is sent to every parent
			err = fmt.Errorf("%d bytes: at most 256 expected", len(value))
		case p.key == "q":
			q.Contains = value
		case p.key == "parent":
			q.Parent = value
		case p.key == "after":
			q.After = value
		case p.key == "absent":
			q.Absent, err = value == "true", oneOf(value, []string{"true", "false"})
		case p.key == "limit":
			if q.Limit, err = strconv.Atoi(value); err != nil || q.Limit < 1 || q.Limit > registry.MostFleetRows {
				err = fmt.Errorf("%q: a number from 1 to %d expected", value, registry.MostFleetRows)
			}
		}
		if err != nil {
			return q, problem.BadRequest(p.key, "%s: %v", p.key, err)
		}
	}
	return q, nil
}
