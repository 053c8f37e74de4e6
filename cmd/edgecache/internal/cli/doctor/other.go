//go:build !linux

package doctor

// The functions here say that this system does not tell. The other checks work
// on all systems.

func kernelClock() (synchronised, known bool) { return false, false }

func holderOf(string, string, *Holder) Holder { return Holder{} }

func lockedBy(string) (by Holder, locked bool) { return Holder{}, false }

func fileSystemOf(string) fileSystem { return fileSystem{} }

func openFiles(int) (most uint64, known bool) { return 0, false }

func acceptQueue() int { return 0 }
