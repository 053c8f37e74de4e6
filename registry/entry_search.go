package registry

// An EntrySearch asks for a page of the entries in memory that fit it.
type EntrySearch struct {
	Words           []string // each must be a part of the name or of a tag, in any case
	Registry, State string   // "": any
	Health          string   // one of EntryHealths; "": any
	Sort            string   // one of EntrySorts; "": name
	Descending      bool
	Offset, Limit   int
	Reads           *Reads // what the caller may read; other entries are not even counted
	Bare            bool   // the caller may not learn what is in the records
}

// EntryHealths are the values of [RecordSummary.Health], the worst first.
var EntryHealths = []string{"critical", "warning", "passing", "unknown", "empty"}

// EntrySorts are what entries can be sorted by. Equal ones are in the order of
// their names, and then of their registries.
var EntrySorts = []string{"name", "registry", "state", "health", "instances", "age", "hits", "bytes"}

// FoundEntries answer an [EntrySearch].
type FoundEntries struct {
	Entries  []FoundEntry `json:"entries"`
	Matching int          `json:"matching"` // on all pages
	Total    int          `json:"total"`    // whether they fit or not
	Complete bool         `json:"complete"` // false: the time was up, and the rest is about the entries that were seen
	Bare     bool         `json:"bare,omitempty"`
}

// A FoundEntry is an entry with a summary of its record.
type FoundEntry struct {
	EntryRow
	Owner   string         `json:"owner,omitempty"`   // the node that fetches and watches the name for the others
	Summary *RecordSummary `json:"summary,omitempty"` // nil: an absence, a value, or a bare search
}

// A RecordSummary tells of a record's instances in a few words.
type RecordSummary struct {
	// Health is critical if a lookup without parameters gets none of the instances,
	// warning if any instance has a fault, unknown if the registry says nothing about
	// it, and empty without instances.
	Health    string   `json:"health"`
	Instances int      `json:"instances"`
	Healthy   int      `json:"healthy"`             // instances that are passing, or of unknown health
	Tags      []string `json:"tags,omitempty"`      // the first few of the record and its instances
	MoreTags  bool     `json:"more_tags,omitempty"` // there are others
}
