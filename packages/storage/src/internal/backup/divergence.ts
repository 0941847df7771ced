/** Uses a node's stored alarms to determine whether its snapshot may contain a diverged state. */
import { Log, Membership } from "effect-raft/engine"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"

const decode = Schema.decodeUnknownOption(Schema.fromJsonString(Schema.Struct({
  alarms: Schema.Array(Schema.Struct({
    kind: Schema.String,
    about: Schema.String,
    /** Older versions list the members only in `about`. */
    members: Schema.optionalKey(Schema.Array(Schema.String)),
    message: Schema.String
  })),
  /** An outvoted node keeps these until its state matches a majority, even if its alarm is cleared. */
  verdicts: Schema.optionalKey(Schema.Array(Schema.Struct({ message: Schema.String }))),
  /** False once a majority has confirmed the node's state. Older versions do not store it. */
  isUnconfirmed: Schema.optionalKey(Schema.Boolean),
  /** Snapshots up to this index are suspect: they predate a rebuild, or may have come from a diverged peer. */
  suspectUpTo: Schema.optionalKey(Schema.Number)
})))

/**
 * Returns the message of an unresolved divergence alarm or verdict about `node`. Either makes a running node reject
 * remote backups. A single-member cluster is exempt, because it has no majority to differ from. If the log is lost, the
 * members and the node ID are unknown, so any divergence alarm counts.
 */
const alarmAbout = (node: string, stored: string | undefined, log: Log.Log): string | undefined => {
  const record = Option.getOrUndefined(decode(stored))
  const known = Membership.reachable(Log.membership(log))
  const isAlone = known.length > 0 && known.every(({ id, isWitness }) => id === node || isWitness)
  if (record === undefined || record.isUnconfirmed === false || isAlone) return undefined
  return record.alarms.find(({ about, kind, members }) =>
    kind === "state" && (known.length === 0 || (members ?? about.split(", ")).includes(node))
  )?.message ?? record.verdicts?.[0]?.message
}

/** Returns the index up to which the snapshots of `node` may contain a diverged state. */
export const suspectUpTo = (node: string, stored: string | undefined, log: Log.Log): number =>
  alarmAbout(node, stored, log) === undefined
    ? Option.getOrUndefined(decode(stored))?.suspectUpTo ?? 0
    : Number.POSITIVE_INFINITY

/** Returns why the snapshot of `node` at `index` may contain a diverged state, or undefined if it is not suspect. */
export const whySuspect = (
  node: string,
  stored: string | undefined,
  log: Log.Log,
  index: number
): string | undefined => {
  const upTo = suspectUpTo(node, stored, log)
  return index > upTo ? undefined : alarmAbout(node, stored, log) ??
    `a divergence on this node or a peer may affect snapshots up to entry ${upTo}, and there is no later snapshot yet`
}
