package testkit

// These are the commits of edgecache's releases, for [BuildRelease].
const (
	Release01 = "918ffa7b"
	Release02 = "08b82497"
	Release03 = "019b8db8"
	Release04 = "4cdbddcb"
	Release05 = "42eff92a"
	Release06 = "d343d4fe"
	Release07 = "e2d6a81c"
	Release08 = "ae658a94"
	Release09 = "11b3e1b5"

	// LastRelease is the only one with which this build forms a cluster. It opens the data of all.
	LastRelease = Release09
)

// Releases returns the commits of all releases, the newest first.
func Releases() []string {
	return []string{Release09, Release08, Release07, Release06, Release05, Release04, Release03, Release02, Release01}
}
