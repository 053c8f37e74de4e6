package consul

import (
	"encoding/json"
	"net/http"
	"reflect"
	"regexp"

	"github.com/hashicorp/go-bexpr/grammar"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/internal/expr"
)

// An expression is the filter of one request.
type expression struct {
	tree      grammar.Expression
	ofMachine bool // it asks about more of a machine than its name
	call      face.Call
	meter     expr.Meter // nil until the first item, so that the wait of a blocking query does not count
}

// maxFilter is how many bytes a filter may have. Programs write filters that name
// many machines or services.
const maxFilter = 4 << 10

// machineFields finds the selectors that only Consul's own JSON can answer.
var machineFields = regexp.MustCompile(`\bNode(\.?Meta|\.Address|\.TaggedAddresses)\b`)

func parseFilter(c face.Call, text string) (*expression, error) {
	tree, err := expr.ParseUpTo(maxFilter, text, `Service.Port == 80 and "v1" in Service.Tags`)
	if err != nil {
		return nil, refuse(http.StatusBadRequest, "Failed to parse filter: %v", err)
	}
	return &expression{tree: tree, ofMachine: machineFields.MatchString(text), call: c}, nil
}

// bytesPerStep is how much JSON counts as one step when it is decoded.
const bytesPerStep = 256

// filter returns those items that the filter keeps. It sees the fields of T. All
// calls for one query share one budget.
func filter[T any](q query, items [][]byte) ([][]byte, error) {
	e := q.filter
	if e == nil {
		return items, nil
	}
	if e.meter == nil {
		if err := checkFields(e.tree, reflect.TypeFor[T]()); err != nil {
			return nil, refuse(http.StatusBadRequest, "Failed to evaluate filter: %v", err)
		}
		e.meter = e.call.Meter()
	}
	defer e.meter.Pause()
	kept := [][]byte{}
	for _, raw := range items {
		var item T
		if err := json.Unmarshal(raw, &item); err != nil {
			return nil, err
		}
		ok, err := false, e.meter.Spend(len(raw)/bytesPerStep)
		if err == nil {
			ok, err = walk{e.meter, reflect.ValueOf(item), nil}.holds(e.tree)
		}
		if err != nil {
			return nil, refuse(http.StatusBadRequest, "Failed to evaluate filter: %v", err)
		}
		if ok {
			kept = append(kept, raw)
		}
	}
	return kept, nil
}
