/**
 * The former name of `SendWindow`.
 *
 * @since 0.1.0
 */
export {
  /** @deprecated Use `SendWindow`. */
  SendWindow as Pace
} from "../internal/connections/sendWindow.ts"
