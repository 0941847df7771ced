/** @deprecated This module is internal to the package. */
export * from "../internal/connections/handshakeExchange.ts"
export type {
  /** @deprecated Use `HandshakeResult`. */
  HandshakeResult as Acquaintance,
  /** @deprecated Use `LocalIdentity`. */
  LocalIdentity as Card
} from "../internal/connections/handshakeExchange.ts"
