package main

// siteNames hands out numbers of pages that a site has not been asked for.
type siteNames struct{ inOrder, drawn int }

// mostInOrder is the part of the numbers that is kept for successive ones.
const mostInOrder = 200_000

// successive returns the first of n numbers.
func (s *siteNames) successive(n int) int {
	s.inOrder += n
	return s.inOrder - n
}

// scattered returns n numbers in no order.
func (s *siteNames) scattered(n int) (names []int) {
	for len(names) < n {
		if s.drawn++; scatter(s.drawn) >= mostInOrder {
			names = append(names, scatter(s.drawn))
		}
	}
	return names
}

func pathsOf(folder string, names []int) []string {
	paths := make([]string, len(names))
	for i, n := range names {
		paths[i] = folder + crawlName(n)
	}
	return paths
}
