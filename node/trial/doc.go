// Package trial judges a change of a node's plugins by what clients get.
//
// It has one comparison (compare.go), which asks two versions the same questions at the same time. The
// questions are recent requests with their selectors, names in memory, and the names of an adapter's list
// and watch. An answer is what is left of a record after the selectors and all filters. Package loss says
// what clients lose between two answers. Only the two sides differ between the three uses:
//
//	                              the former version          the new version
//	[Trials.Try], before a change   runs beside the node        runs beside the node
//	[Trials.Observe], after it      runs beside the node        is the node
//	[Start], after a restart        is another member           is the node
//
// # What must stay true
//
//   - Only answers of the same moment are compared. What a node has stored is the past, and no evidence
//     against a registry that works. If the former version gets no answer, nothing is known.
//   - A loss counts once it has shown in several rounds, for each of which the registry was asked anew. So
//     a change in the registry counts for neither side.
//   - A version that has not passed its trial after a start is no standard for the next one, and no
//     later start falls back on it.
//   - A trial holds nothing back. It refuses a change, undoes it, or keeps a member unready.
//   - Reports name the attributes of a request, and never their values.
//
// Handlers answer with responses and not with records, so package filter compares them. Try and Observe call that too.
//
// # Files
//
//	trials.go, observe.go       a trial before a change, and its questions; the same after the change
//	start.go, witness.go        a trial after a restart; the calls between members
//	setup.go                    what a configuration is to a trial, and what has changed
//	question.go, sampler.go     a question; the recent requests
//	answer.go, local.go         an answer; a version on this node, and its records in the node's cache
//	scratch.go                  the records of adapters that run only for a trial
//	compare.go, difference.go   the rounds; the fields in which two answers differ
//	report.go                   sums the verdicts up for each plugin
package trial
