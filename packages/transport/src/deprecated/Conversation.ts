/** @deprecated It is internal to this package. */
export * from "../internal/connections/conversation.ts"
export type {
  /** @deprecated Use `NodeContext`. */
  NodeContext as House
} from "../internal/connections/conversation.ts"
