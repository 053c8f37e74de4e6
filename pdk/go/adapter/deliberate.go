package edgecache

const outputDeliberate = 6

// Deliberate says that what this look-up, this poll or the next commit lacks was removed
// on purpose: the last instances of a service, or a name. The node then believes that at
// once. Otherwise it goes on serving the old instances for a while, because a registry
// that has restarted may have lost them. A host that is too old for it ignores it.
func Deliberate() { hostOutput(outputDeliberate, nil) }
