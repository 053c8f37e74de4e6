package cache

// AllowsStale reports whether the operator has written a stale_if_error above 0 for this very registry.
func (c *Cache) AllowsStale(registry string) bool {
	u := c.ups.Load().byName[registry]
	return u != nil && u.Overrides.StaleIfError != nil && *u.Overrides.StaleIfError > 0 && !u.Overrides.StaleIfErrorImplied
}
