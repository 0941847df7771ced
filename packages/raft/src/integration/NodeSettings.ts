/**
 * The settings, the `RAFT_*` variables and the location of a node, for `@effect-raft/node` and `@effect-raft/testing`.
 */
export { logInvalid, members, names, optional, readGiven, reject } from "../internal/hosting/envConfig.ts"
export { forTest, NodeSettings, testOptionsOf } from "../internal/hosting/nodeSettings.ts"
export { NodeLocation } from "../internal/hosting/publicBoundary.ts"
export { TestDirectories } from "../internal/hosting/testDirectories.ts"
