import { userOf } from "$lib/server/state";

// The user comes with the first page. A click loads only the data of the next one.
export const load = ({ cookies }) => ({ user: userOf(cookies) });
