/** The engine's `State` module, plus deprecated aliases from older versions. */
export * from "../../engine/data/State.ts"
export type {
  /** @deprecated Use `HeartbeatRound`. */
  HeartbeatRound as Round,
  /** @deprecated Use `LeaderCommit`. */
  LeaderCommit as Tidings,
  /** @deprecated Use `MemberLoss`. */
  MemberLoss as Loss,
  /** @deprecated Use `RecoveredWithDamage`. */
  RecoveredWithDamage as Found,
  /** @deprecated Use `UnknownDisk`. */
  UnknownDisk as Stranger
} from "../../engine/data/State.ts"
