import { error, redirect } from "@sveltejs/kit";
import { texts, userOf } from "$lib/server/state";

// SvelteKit calls all data `private, no-store`. In data, it also sends a redirect or an error with the status 200.
export function load({ params: { name = "home" }, cookies }) {
  if (name === "private" && userOf(cookies) !== "alice") redirect(302, "/login");
  return { name, text: texts.get(name) || error(404) };
}
