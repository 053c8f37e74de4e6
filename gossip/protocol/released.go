package protocol

// Deprecated: use [Core.SyncedMembers].
func (c *Core) Alive() []NodeID { return c.SyncedMembers() }

// Deprecated: use [Core.RaiseFor].
func (c *Core) Instead(marks []Mark) (r Raise, ok bool) { return c.RaiseFor(marks) }
