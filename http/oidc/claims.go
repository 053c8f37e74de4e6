package oidc

import (
	"bytes"
	"encoding/json"
	"math"
)

// parseClaims reads the payload of a token.
func parseClaims(payload []byte) (claims map[string]any, err error) {
	d := json.NewDecoder(bytes.NewReader(payload))
	d.UseNumber()
	if err := d.Decode(&claims); err != nil {
		return nil, err
	}
	withFloats(claims)
	return claims, nil
}

// withFloats turns numbers into float64. Large ones keep their digits, because a
// rounded ID would be that of somebody else.
func withFloats(value any) any {
	switch value := value.(type) {
	case json.Number:
		if f, err := value.Float64(); err == nil && math.Abs(f) < 1<<53 {
			return f
		}
	case map[string]any:
		for name, inner := range value {
			value[name] = withFloats(inner)
		}
	case []any:
		for i, inner := range value {
			value[i] = withFloats(inner)
		}
	}
	return value
}
