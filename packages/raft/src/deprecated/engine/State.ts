/** `State` of the engine, with the names that earlier releases gave to its parts. */
export * from "../../engine/data/State.ts"
export type {
  /** @deprecated The name is now `HeartbeatRound`. */
  HeartbeatRound as Round,
  /** @deprecated The name is now `LeaderCommit`. */
  LeaderCommit as Tidings,
  /** @deprecated The name is now `MemberLoss`. */
  MemberLoss as Loss,
  /** @deprecated The name is now `RecoveredWithDamage`. */
  RecoveredWithDamage as Found,
  /** @deprecated The name is now `UnknownDisk`. */
  UnknownDisk as Stranger
} from "../../engine/data/State.ts"
