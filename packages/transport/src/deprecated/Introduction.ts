/** @deprecated This module is internal. */
export * from "../internal/connections/handshakeExchange.ts"
export type {
  /** @deprecated Use `HandshakeResult`. */
  HandshakeResult as Acquaintance,
  /** @deprecated Use `LocalIdentity`. */
  LocalIdentity as Card
} from "../internal/connections/handshakeExchange.ts"
