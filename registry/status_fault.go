package registry

// A Fault is one thing that is wrong with a node. It has no secrets.
type Fault struct {
	Kind    FaultKind  `json:"kind"`
	Subject string     `json:"subject,omitempty"` // the name of the registry, feed, plugin, member or parent; "": the node itself
	Cause   FaultCause `json:"cause,omitempty"`   // "": it is not known, or the kind says all
	Text    string     `json:"text"`              // its line in [NodeStatus.Degraded], which may end with the remedy
	Remedy  string     `json:"remedy,omitempty"`  // "": none is known
}

// A FaultKind says what is wrong, such as "registry_down". docs/reference/faults.md lists
// the kinds, and later versions may add some.
type FaultKind string

// A FaultCause says why a server gives no usable answer, such as "timeout".
type FaultCause string
