// Package docs has the part of the manual that nodes serve.
package docs

import _ "embed"

// OpenAPI describes the HTTP interface of a node, in YAML.
//
//go:embed openapi.yaml
var OpenAPI string
