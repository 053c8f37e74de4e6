import { remembering } from "./setup.js";
import settings from "./settings.json";
import task from "./task.js";

const run = (request, env, ctx) => task.fetch(request, env, ctx), kept = remembering(run);

export default {
  fetch: settings.keeps === "results" ? (request, env, ctx) => kept(request.url + request.headers.get("authorization"), request, env, ctx) : run,
};
