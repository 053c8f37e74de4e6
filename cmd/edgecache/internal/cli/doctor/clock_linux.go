package doctor

import "golang.org/x/sys/unix"

// kernelClock reports whether something keeps the clock right, as far as the
// kernel knows. Containers may not be allowed to ask.
func kernelClock() (synchronised, known bool) {
	var t unix.Timex // without modes, this only reads
	if _, err := unix.Adjtimex(&t); err != nil {
		return false, false
	}
	return t.Status&unix.STA_UNSYNC == 0, true
}
