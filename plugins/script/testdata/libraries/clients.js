/*! edgecache {name: clients, kind: adapter} */
import axios from "axios";
import ky from "ky";
import { ofetch } from "ofetch";
import createClient from "openapi-fetch";

const api = createClient({ baseUrl: config.url });

const uses = {
  ky: () => ky.post("a", { prefixUrl: config.url, json: { b: 1 }, searchParams: { c: "d" } }).text(),
  "ky-status": () => ky(`${config.url}/status/404`).catch((error) => `${error.name} ${error.response.status}`),
  "ky-timeout": () => ky(`${config.url}/silent`, { timeout: 1 }).catch((error) => error.name),
  ofetch: () => ofetch("/a", { baseURL: config.url, method: "POST", body: { b: 1 }, query: { c: "d" } }),
  "ofetch-status": () => ofetch(`${config.url}/status/404`).catch((error) => `${error.name} ${error.status} ${error.statusText}`),
  "ofetch-timeout": () => ofetch(`${config.url}/silent`, { timeout: 1, retry: 0 }).catch((error) => error.cause.name),
  openapi: async () => (await api.POST("/{name}", { params: { path: { name: "a" }, query: { c: "d" } }, body: { b: 1 }, parseAs: "text" })).data,
  "openapi-status": async () => JSON.stringify((await api.GET("/status/404")).error),
  axios: async () => (await axios.post(`${config.url}/a`, { b: 1 }, { params: { c: "d" } })).data,
  "axios-status": () => axios(`${config.url}/status/404`).catch((error) => `${error.name} ${error.status}`),
  "axios-timeout": () => axios(`${config.url}/silent`, { timeout: 1 }).catch((error) => error.code),
};

export const lookup = async (name) => ({ metadata: { said: await uses[name]() } });
