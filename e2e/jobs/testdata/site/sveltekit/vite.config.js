import { sveltekit } from "@sveltejs/kit/vite";

// The logo stays a file, as one of a usual size would.
export default { plugins: [sveltekit()], build: { assetsInlineLimit: 0 } };
