package testkit

// Wordless hides the text of an error, so that a test sees what the error's type alone tells.
func Wordless(err error) error { return wordless{err} }

type wordless struct{ err error }

func (w wordless) Error() string { return "an error" }

func (w wordless) Unwrap() error { return w.err }
