// Uses the types that openapi-typescript has generated. Arguments: the data port's URL, the admin port's URL, a token.
import createClient from "openapi-fetch";
import type { paths } from "./api.js";

declare const process: { argv: string[] };
const [dataURL, adminURL, token] = process.argv.slice(2);
const headers = { Authorization: `Bearer ${token}` };
// The media type picks JSON among the views of a lookup, and the problems among the errors.
const data = createClient<paths, `${string}/${string}json`>({ baseUrl: dataURL, headers });
const admin = createClient<paths>({ baseUrl: adminURL, headers });

function expect<T>(got: T, want: T) {
  if (JSON.stringify(got) !== JSON.stringify(want)) throw new Error(`${JSON.stringify(got)}, want ${JSON.stringify(want)}`);
}

const path = { name: "shop/web" };
const web = await data.GET("/v1/services/{name}", { params: { path } });
expect(web.data?.instances.map((i) => i.address), ["10.0.0.1", "10.0.0.2"]);
const tagged = await data.GET("/v1/services/{name}", { params: { path, query: { tag: ["v1", "eu"] } } });
expect(tagged.data?.instances.map((i) => i.id), ["b"]);
const none = await data.GET("/v1/services/{name}", { params: { path: { name: "none" } } });
expect(none.error?.status, 404);
const both = await data.POST("/v1/lookup", { body: { services: [path, { name: "none" }] } });
expect(both.data?.results.map((r) => r.status), [200, 404]);

const params = { path: { name: "user:ts" } };
for (const body of ["Ann", "Bea"]) {
  const set = await data.PUT("/v1/values/{name}", { params, body, bodySerializer: (text) => text });
  expect(set.data?.pending, []);
  expect((await data.GET("/v1/values/{name}", { params, parseAs: "text" })).data, body);
}
expect((await data.DELETE("/v1/values/{name}", { params })).data?.pending, []);
expect((await data.GET("/v1/values/{name}", { params, parseAs: "text" })).error?.status, 404);

const done = await admin.POST("/v1/invalidate", { body: { services: [path] } });
expect(done.data?.confirmed, [(await admin.GET("/v1/status")).data?.node]);
