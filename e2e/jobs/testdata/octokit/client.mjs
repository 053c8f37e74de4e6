// Reads a repository and its issues with Octokit, which follows the header Link.
import { writeFileSync } from "node:fs";
import { Octokit } from "@octokit/rest";

const patient = (url, options) => fetch(url, { ...options, signal: AbortSignal.timeout(15_000) });
const octokit = new Octokit({ baseUrl: process.env.URL, auth: process.env.PASSWORD, request: { fetch: patient } });
const repository = { owner: "team", repo: "demo" };
try {
  for (const _ of process.env.PASSES.split(" ")) {
    writeFileSync("got/repository", (await octokit.repos.get(repository)).data.description);
    for await (const { data: [issue] } of octokit.paginate.iterator(octokit.issues.listForRepo, repository)) {
      writeFileSync(`got/issue-${issue.number}`, issue.title);
    }
  }
} catch (error) {
  console.error(error.status, error.message);
  process.exitCode = 1;
}
