package outbound

// RedactKnown hides only the secrets that this process has read. Unlike [Redact], it
// leaves the queries of URLs as they are.
func RedactKnown(text string) string { return process.Redact(text) }
