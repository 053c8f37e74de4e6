/*! edgecache {name: itty, kind: handler} */
import { AutoRouter, cors, withContent } from "itty-router";

const { preflight, corsify } = cors();

export default AutoRouter({ before: [preflight], finally: [corsify] })
  .get("/users/:id", ({ id, query }) => ({ id, q: query.q }))
  .post("/echo", withContent, ({ content }) => content)
  .all("*", (request) => fetch(request));
