/*! edgecache {name: hono, kind: handler} */
import { Hono } from "hono";
import { getCookie, setCookie } from "hono/cookie";
import { cors } from "hono/cors";
import { etag } from "hono/etag";
import { jwt } from "hono/jwt";

export const cacheable = true;

export default new Hono()
  .use("/cors", cors({ origin: ["https://shop.example"] }))
  .use("/etag", etag())
  .use("/jwt", jwt({ secret: "made-up-key-made-up-key-made-up-k", alg: "HS256" }))
  .get("/jwt", (c) => c.json({ user: c.get("jwtPayload").sub }))
  .get("/old", (c) => c.redirect("/new", 301))
  .get("/users/:id", (c) => c.text(`${c.req.param("id")} ${c.req.query("q")} ${c.env.shop}`))
  .post("/form", async (c) => c.json(await c.req.parseBody()))
  .get("/cookie", async (c) => {
    c.res = await fetch(`/${getCookie(c, "lane")}`);
    setCookie(c, "seen", "1");
    return c.res;
  })
  .all("/v2/*", (c) => fetch(`http://next${c.req.path}`, c.req.raw))
  .all("*", (c) => fetch(c.req.raw));
