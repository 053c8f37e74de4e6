// The middleware chooses a prerendered page by the session. Next.js sends each with an s-maxage of a year, and without Vary: Cookie.
import { NextResponse } from "next/server";
import { userOf } from "./state";

export const config = { matcher: "/((?!_next|login|write).*)" };

export function proxy(request) {
  const [who, name] = [userOf(request) ?? "anybody", request.nextUrl.pathname.slice(1) || "home"];
  if (name === "private" && who !== "alice") return NextResponse.redirect(new URL("/login", request.url));
  return NextResponse.rewrite(new URL(`/${who}/${name}`, request.url));
}
