/** The payload fields of a watched query, for `WatchRoute` in `@effect-raft/transport`. */
export { readsField } from "../internal/hosting/eventSourceWatch.ts"
