/**
 * The `RAFT_*` variables of a node, for `@effect-raft/node`.
 *
 * @since 0.6.0
 */
export { members, optional, readGiven, reject } from "../internal/hosting/envConfig.ts"
