/** @deprecated This module is internal. */
export * from "../internal/connections/conversation.ts"
export type {
  /** @deprecated Use `NodeContext`. */
  NodeContext as House
} from "../internal/connections/conversation.ts"
