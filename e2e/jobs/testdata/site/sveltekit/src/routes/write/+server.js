import { error, redirect } from "@sveltejs/kit";
import { sessions, texts, userOf } from "$lib/server/state";

// POST logs a user in, or changes a page. An empty text deletes the page.
export async function POST({ request, cookies, url }) {
  const { user, text } = Object.fromEntries(await request.formData());
  if (user) {
    const session = crypto.randomUUID();
    sessions.set(session, user);
    cookies.set("session", session, { path: "/", secure: false }); // the job has no TLS
    redirect(303, "/");
  }
  if (!userOf(cookies)) error(403);
  const page = url.searchParams.get("page");
  texts.set(page, text);
  redirect(303, text ? `/${page}` : "/");
}
