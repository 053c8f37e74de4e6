package main

import (
	"math"
	"math/rand/v2"
	"slices"
)

// mostRequests is more than a server answers in a second, unless all are hits.
const mostRequests = 100_000

// A drawing returns the numbers of the n names of a round, given how many names
// are stored. They are the same for all sides.
type drawing func(stored, round, n int) []int

// evenly gives all stored names the same chance.
func evenly(stored, round, n int) []int {
	random := rand.New(rand.NewPCG(1, uint64(round)))
	names := make([]int, n)
	for i := range names {
		names[i] = random.IntN(stored)
	}
	return names
}

const zipfExponent = 0.99 // as in YCSB

// byZipf draws the name of rank k with a chance that is proportional to
// 1/k^zipfExponent. The ranks are shuffled, so that popular names are no
// neighbours on disk.
func byZipf(stored, round, n int) []int {
	ranked := rand.New(rand.NewPCG(2, 0)).Perm(stored)
	sums := make([]float64, stored)
	var sum float64
	for k := range sums {
		sum += math.Pow(float64(k+1), -zipfExponent)
		sums[k] = sum
	}
	random := rand.New(rand.NewPCG(3, uint64(round)))
	names := make([]int, n)
	for i := range names {
		rank, _ := slices.BinarySearch(sums, random.Float64()*sum)
		names[i] = ranked[rank]
	}
	return names
}

// unseen returns names that no other round has.
func unseen(_, round, n int) []int {
	names := make([]int, n)
	for i := range names {
		names[i] = scatter(1 + round*n + i)
	}
	return names
}

// scatter returns the i-th name of an order that is not that of the keys, which Pebble would take more cheaply.
func scatter(i int) int {
	const prime, stride = 9_999_991, 3_819_661 // the multiples of stride repeat only after prime names
	return i * stride % prime
}
