/**
 * The former name of `Connections`.
 *
 * @since 0.1.0
 */
export {
  /** @deprecated Use `Connections`. */
  Connections as Neighbours
} from "../internal/connections/connectionPool.ts"
