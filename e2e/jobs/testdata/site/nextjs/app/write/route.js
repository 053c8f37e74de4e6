import { revalidatePath } from "next/cache";
import { sessions, texts, userOf } from "../../state";

const seeOther = (location, headers) => new Response(null, { status: 303, headers: { location, ...headers } });

// POST logs a user in, or changes a page. An empty text deletes the page.
export async function POST(request) {
  const { user, text } = Object.fromEntries(await request.formData());
  if (user) {
    const session = crypto.randomUUID();
    sessions.set(session, user);
    return seeOther("/", { "Set-Cookie": `session=${session}; Path=/; HttpOnly` });
  }
  if (!userOf(request)) return new Response("Log in first.", { status: 403 });
  const page = request.nextUrl.searchParams.get("page");
  texts.set(page, text || undefined);
  revalidatePath("/", "layout");
  return seeOther(text ? `/${page}` : "/");
}
