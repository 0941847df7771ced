/** The services that `@effect-raft/node` hosts although the application does not list them. */
export { isListed, withDefault, withRequired } from "../internal/hosting/serviceNode.ts"
