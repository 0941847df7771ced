/**
 * The former name of `TransportLog`.
 *
 * @since 0.1.0
 */
export {
  /** @deprecated Use `TransportLog`. */
  TransportLog as Logbook
} from "../internal/connections/transportLog.ts"
