import { remembering } from "./setup.js";
import settings from "./settings.json";
import task from "./task.js";

function run(request, env, ctx) {
  ctx.admit = () => fetch(request.url); // a Worker lets a request pass by fetching it, here without the token
  return task.fetch(request, env, ctx);
}

const kept = remembering(run);

export default {
  fetch: settings.keeps === "results" ? (request, env, ctx) => kept(request.url + request.headers.get("authorization"), request, env, ctx) : run,
};
