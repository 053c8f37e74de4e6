package registry

// Busiest has the clients and the keys with the most reads in the last hour, the busiest first.
type Busiest struct {
	Reads   uint64       `json:"reads"` // of all clients
	Exact   bool         `json:"exact"` // false: the numbers are estimates from a sample
	Clients []BusyClient `json:"clients"`
	Keys    []BusyKey    `json:"keys"`
}

// A BusyClient is an address with one token and one protocol.
type BusyClient struct {
	Address string `json:"address"`
	Token   string `json:"token,omitempty"` // its name
	Way     string `json:"way"`
	ReadCounts
}

// A BusyKey is a name, or a URL without its secrets.
type BusyKey struct {
	Registry string `json:"registry"` // "": no single one
	Name     string `json:"name"`     // "": lists of names
	ReadCounts
}

// ReadCounts are a number of reads, and how many of them the cache has answered, or have failed.
type ReadCounts struct {
	Reads  uint64 `json:"reads"`
	Cached uint64 `json:"cached"`
	Errors uint64 `json:"errors"`
}
