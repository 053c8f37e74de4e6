package node

// setUmask does nothing, because files inherit the rights of their directory.
func setUmask(int) {}

// mayWrite returns nil, because only an attempt shows what the rights allow.
func mayWrite(string) error { return nil }
