package main

import (
	"slices"
	"time"
)

// against returns a contest of plugins. Short rounds on servers that stay keep it within half a minute.
func against(ours starter, peers ...starter) contest {
	return contest{ours: ours, peers: peers, lasting: true, longest: time.Second, memory: true}
}

func handlerFigures() []figure {
	return slices.Concat(nginxFigures(), hitFigures(), workerdFigures())
}

// costsAtMost returns the goal of a contest in which edgecache may take this many times the other side's CPU time.
func costsAtMost(name, what string, times float64, c contest) figure {
	return figure{name, what, "≥ 1/" + number(times), atLeast(1 / times), c}
}

func nginxFigures() []figure {
	forward, redirect, edit, join, hono := forwarding.slow(), redirecting.slow(), editing.slow(), joining.slow(), routing.slow()
	strangers := guarding(newTokens).slow()
	return []figure{
		{"handler/redirect", "a kept redirect of a script against nginx with Lua or njs, also with proxy_cache before njs", "", nil,
			against(redirecting.kept(), redirecting.lua(luaContent), redirecting.njs(njsContent), redirecting.njs(njsCached)).withRanking()},
		{"handler/edit", "a kept result that changes 1 KB of JSON against nginx with proxy_cache before njs", "", nil, against(editing.kept(), editing.njs(njsCached))},
		{"handler/join", "the same for a join of two such responses", "", nil, against(joining.kept(), joining.njs(njsCached))},
		costsAtMost("handler/forward-run", "a script that runs to pass a hit of 1 KB on against nginx with Lua or njs", 9,
			against(forward.run(), forward.lua(luaForward), forward.njs(njsForward)).withRanking()),
		costsAtMost("handler/redirect-run", "the same for a redirect", 11, against(redirect.run(), redirect.lua(luaContent), redirect.njs(njsContent)).withRanking()),
		costsAtMost("handler/edit-run", "the same for the changed JSON, which is a hit on both sides", 5,
			against(edit.run(), edit.lua(luaContent), edit.lua(luaFilter), edit.njs(njsContent), edit.njs(njsFilter)).withRanking()),
		costsAtMost("handler/join-run", "the same for the join", 5, against(join.run(), join.lua(luaContent), join.njs(njsContent)).withRanking()),
		costsAtMost("handler/hono-run", "the changed JSON behind Hono's router and CORS against njs without a library", 12, against(hono.run(), hono.njs(njsContent))),
		{"handler/jwt-known", "the recipe jwt with known tokens against nginx with auth_request and proxy_cache before njs", "", nil,
			against(guarding(knownTokens).guard(handlerKept), guarding(knownTokens).njs(njsGuardCached))},
		{"handler/jwt-new", "the recipe jwt with a new token in each request against njs", "", nil, against(strangers.guard(handlerRan), strangers.njs(njsGuard))},
	}
}

// hitFigures compare with the same mirror without a handler.
func hitFigures() []figure {
	forward := forwarding.slow()
	return []figure{
		costsAtMost("handler/hit", "a kept result of 1 KB against a mirror's hit without a handler", 1.2, against(forwarding.kept(), forwarding.plain())),
		costsAtMost("handler/jwt", "a hit behind the recipe jwt, with known tokens, against that hit", 2, against(guarding(knownTokens).guard(handlerKept), forwarding.plain())),
		{"handler/forward", "a script that runs to pass a hit of 1 KB on against that hit; the aim is 150 µs", "", nil, against(forward.run(), forward.plain())},
		costsAtMost("handler/rust", "the same with a handler in Rust", 3, against(forward.rust(), forward.plain())),
	}
}

// workerdTasks has the tasks that workerd runs both kept and not kept.
var workerdTasks = []struct {
	name, what string
	task       task
}{
	{"forward", "a hit that is passed on", forwarding},
	{"redirect", "a redirect", redirecting},
	{"edit", "a changed body", editing},
	{"join", "a join", joining},
	{"hono", "a changed body behind Hono with CORS", routing},
}

func workerdFigures() (list []figure) {
	for _, s := range workerdTasks {
		t := s.task.slow()
		list = append(list,
			figure{"workerd/" + s.name, s.what + ", kept, against workerd with its results in memory", "", nil, against(t.kept(), t.workerd(workerdResults))},
			figure{"workerd/" + s.name + "-run", s.what + ", not kept, against workerd", "", nil, against(t.run(), t.workerd(workerdPlain), t.workerd(workerdInputs))})
	}
	known, strangers := guarding(knownTokens).slow(), guarding(newTokens).slow()
	return append(list,
		figure{"workerd/jwt", "the recipe jwt with known tokens against workerd with its results in memory", "", nil, against(known.guard(handlerKept), known.workerd(workerdResults))},
		figure{"workerd/jwt-new", "the same with a new token in each request", "", nil,
			against(strangers.guard(handlerRan), strangers.workerd(workerdPlain), strangers.workerd(workerdInputs))})
}
