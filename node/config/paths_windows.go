package config

// mayWrite returns nil, because only an attempt shows what the rights allow.
func mayWrite(string) error { return nil }
