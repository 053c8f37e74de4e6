package bodies

// IsNamedByContent reports whether the [FileID] of a document of this length is its [ContentID].
func IsNamedByContent(length int64) bool { return length >= leastHashed }
