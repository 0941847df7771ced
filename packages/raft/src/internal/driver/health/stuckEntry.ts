/**
 * Monitors an entry that the state machine cannot finish: raises an alarm, and lets an operator skip the entry.
 *
 * The skip command follows the stuck entry in the log, where the applier never reaches it. The monitor therefore reads
 * the committed commands after a slow entry, and passes them to the state machine ahead of time.
 */
import * as Effect from "effect/Effect"
import type { Index } from "../../../engine/data/LogPosition.ts"
import * as Entries from "../../../Entries.ts"
import type { SlowEntry, StuckEntries } from "../../../StateMachine.ts"
import type { Storage } from "../../../Storage.ts"
import type { LogCache } from "../logCache.ts"
import type { Alarms } from "./alarms.ts"
import * as StuckPart from "./stuckPart.ts"

export interface Options {
  readonly stuck: StuckEntries | undefined
  readonly alarms: Pick<Alarms, "all" | "has" | "raise" | "resolve">
  readonly storage: Pick<Storage["Service"], "read">
  readonly tail: Pick<LogCache, "read" | "start">
  readonly commit: () => Index
  /** The last index that the node's snapshot covers. */
  readonly snapshot: () => Index
  /** Returns the commands in these entries, including duplicates. */
  readonly commandsIn: (entries: Entries.Entries) => ReadonlyArray<Uint8Array>
}

/** The polling interval, in milliseconds. */
const pollInterval = 250

/** The maximum bytes of entries read in one call. */
const maxReadBytes = 1024 * 1024

/** The maximum length of an entry's description, in characters. It leaves space in the alarm for the advice. */
const maxLength = 320

const subjectOf = ({ position }: SlowEntry): string => `entry ${position.index}`

/** A snapshot from the leader replaces the log, and any skip command in it. Its restore waits for the stuck entry. */
const restartAdvice = "restart this node, which then restores a later snapshot"

/** The alarm lasts only while the entry is stuck, because a slow entry may still finish. */
const updateAlarm = (alarms: Options["alarms"], entry: SlowEntry | undefined, snapshot: Index): Effect.Effect<void> => {
  const subject = entry?.isStuck === true ? subjectOf(entry) : undefined
  const isReplaced = entry !== undefined && entry.position.index <= snapshot
  for (const { about, kind, message } of alarms.all) {
    const isOutdated = about !== subject || isReplaced && !message.endsWith(restartAdvice)
    if (kind === "stuck" && isOutdated && !StuckPart.isSubject(about)) alarms.resolve("stuck", about)
  }
  if (entry === undefined || subject === undefined || alarms.has("stuck", subject)) return Effect.void
  const message = `${subject} is stuck, and no later entry can be applied: ${entry.description.slice(0, maxLength)}. `
    + `If it will not finish, ${isReplaced ? restartAdvice : `run \`effect-raft skip ${entry.position.index}\``}`
  alarms.raise("stuck", subject, message)
  return Effect.logError(message)
}

export const run = Effect.fnUntraced(function*(options: Options) {
  const { alarms, commandsIn, commit, snapshot, storage, stuck, tail } = options
  if (stuck === undefined) return yield* Effect.never
  /** The slow entry, and the next index to scan. */
  let [slow, next] = [0, 0]
  while (true) {
    yield* Effect.sleep(pollInterval)
    const found = stuck.current()
    if (found?.isStuck === true && found.position.index <= snapshot()) stuck.abandon?.(found.position)
    const entry = stuck.current()
    yield* updateAlarm(alarms, entry, snapshot())
    if (entry === undefined) continue
    if (entry.position.index !== slow) [slow, next] = [entry.position.index, entry.position.index + 1]
    while (next <= commit() && stuck.current()?.position.index === slow) {
      // A failed read is retried at the next poll. The applier reports storage errors.
      const entries = tail.read(next, commit(), maxReadBytes) ?? (yield* Effect.orElseSucceed(
        storage.read(next, Math.min(commit(), tail.start - 1), maxReadBytes),
        () => undefined
      ))
      if (entries === undefined) break
      for (const payload of commandsIn(entries)) stuck.lookAhead(payload)
      next = Entries.last(entries) + 1
      yield* Effect.yieldNow
    }
  }
})
