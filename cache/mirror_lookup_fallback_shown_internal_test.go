package cache

import (
	"fmt"
	"slices"
	"testing"
)

func TestAURLIsNotSearchedWithTheSpellingsOfOthers(t *testing.T) {
	var shown shownHeaders
	for i := range maxShown {
		shown.note(fmt.Sprintf("page-%d#Accept=%[1]d", i))
	}
	tries := 0
	for i := range maxShown {
		found := shown.of(fmt.Sprintf("page-%d#", i), false)
		if tries += len(found); !slices.Contains(found, fmt.Sprint("Accept=", i)) {
			t.Errorf("page %d has %q", i, found)
		}
	}
	if tries > 5*maxShown { // two for each URL are usual
		t.Errorf("%d URLs cost %d tries", maxShown, tries)
	}
}
