package registry

// A Coverage forecasts an outage of a registry or an origin for the clients of one node. It looks
// back: had the source failed a while ago, which of the reads since then would have been answered?
type Coverage struct {
	Registry string `json:"registry"`
	Summary  string `json:"summary"` // for people

	Reads    uint64 `json:"reads"`             // since then, without Absent; 0: there is no forecast
	Answered uint64 `json:"answered"`          // how many of them would have got a copy
	Absent   uint64 `json:"absent"`            // reads of names that do not exist
	LastsMS  int64  `json:"lasts_ms"`          // until more than a hundredth of Answered has no copy any more
	SpanMS   int64  `json:"span_ms,omitempty"` // from then to the last read
	TooFew   uint64 `json:"too_few,omitempty"` // the reads that Groups describe if they allow no forecast

	Groups []CoverageGroup `json:"groups"`          // the most unanswered first, then the most misses
	Names  *HeldNames      `json:"names,omitempty"` // nil: the node has no list of the names

	// Uncounted has the last hour's requests that are no reads, and that no outage would answer.
	Uncounted []CoverageGroup `json:"uncounted,omitempty"`
	Requests  uint64          `json:"requests,omitempty"` // those, and the last hour's reads
}

// A CoverageGroup has the reads that would fail, or were no hits, for one cause.
type CoverageGroup struct {
	Cause      string `json:"cause"`
	Text       string `json:"text"`
	Unanswered uint64 `json:"unanswered"`
	Misses     uint64 `json:"misses"`
	Example    string `json:"example,omitempty"` // the busiest name, without secrets
	Remedy     string `json:"remedy,omitempty"`  // "": no setting is known to help
}

// HeldNames says for how many of a registry's names a node has a copy that it would serve in an outage.
type HeldNames struct {
	Held      int    `json:"held"`
	Listed    int    `json:"listed"`
	Estimated bool   `json:"estimated,omitempty"` // only a sample of the copies on disk was read
	Remedy    string `json:"remedy,omitempty"`
}
