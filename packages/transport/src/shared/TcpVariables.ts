/** The `RAFT_TCP_*` variables, for `@effect-raft/node`. */
export { names } from "../internal/envConfig.ts"
