/**
 * The services that `@effect-raft/node` hosts although the application does not list them.
 *
 * @since 0.7.0
 */
export { isListed, withDefault, withRequired } from "../internal/hosting/serviceNode.ts"
