package outbound

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
)

// Identity returns a digest of the options that decide what a registry answers.
// The parts must be values that have a form in JSON.
//
// Identities are on disk. A new field of a struct among the parts must therefore
// be left out of the JSON as long as it is not set.
func Identity(parts ...any) string {
	data, err := json.Marshal(parts)
	if err != nil {
		panic(err)
	}
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:16])
}
