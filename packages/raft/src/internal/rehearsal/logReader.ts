/** Feeds log entries to a `Lockstep` through the node's own deduplication, cluster time and capabilities. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import * as Stream from "effect/Stream"
import * as Entries from "../../Entries.ts"
import { StateMachine } from "../../StateMachine.ts"
import { EngineClock } from "../clocks/engineClock.ts"
import { SessionStateMachine } from "../commands/apply/sessionStateMachine.ts"
import * as EntryFormat from "../commands/entryFormat.ts"
import type { SessionTable } from "../commands/sessions/sessionTable.ts"
import { lineOf } from "../reporting/defects.ts"
import type { Findings } from "./finding.ts"
import type { Lockstep } from "./lockstep.ts"
import { notDeployed, RehearsalError } from "./rehearsalError.ts"
import type { Tally } from "./tally.ts"
import { printable } from "./values/printer.ts"

/** A batch ends at each change of the time, and slicing costs as much as the slice is long. */
const maxBatch = 64

/** Only the first entry of a batch can change the capabilities. */
const enabledAt = (batch: Entries.Entries): ReadonlyArray<string> =>
  Entries.kindAt(batch, batch.first) === Entries.Kind.marked
    ? EntryFormat.decode(Entries.payloadAt(batch, batch.first))?.agreed ?? []
    : []

/** Returns a function that applies entries. `onApplied` receives the last index of each batch. */
export const make = Effect.fnUntraced(
  function*(replay: Lockstep, sessionTable: SessionTable, tally: Tally, onApplied: (index: number) => void) {
    const count = (findings: Findings): void => void tally.add(findings)
    let index = 0
    // This state machine supports whatever the log enables, because each release checks the capabilities itself.
    const abilities = [...sessionTable.agreed]
    const machine = StateMachine.of({
      abilities,
      apply: (commands) => Effect.forEach(commands, (command) => Effect.map(replay.apply(command), count)),
      agree: () => Effect.map(replay.agree(), count),
      due: () => replay.due(),
      wake: (now) => count(replay.wake(now, index)),
      read: () => Effect.void,
      snapshot: Effect.succeed(Stream.empty),
      restore: () => Effect.void
    })
    const log = new SessionStateMachine({
      machine,
      sessionTable,
      forwarding: {
        applied: constVoid,
        discardReplies: constVoid,
        restored: constVoid,
        setDue: constVoid,
        timeAdvanced: constVoid
      },
      queryTime: { advance: constVoid, setDue: constVoid, now: 0 },
      clock: new EngineClock(yield* Clock.Clock),
      context: Context.empty()
    })
    const failed = (cause: unknown) =>
      new RehearsalError({ message: printable(`the log cannot be replayed from entry ${index}: ${lineOf(cause)}`) })
    return Effect.fnUntraced(function*(entries: Entries.Entries) {
      const end = Entries.last(entries)
      for (index = entries.first; index <= end;) {
        const batch = Entries.slice(entries, index, Math.min(end, index + maxBatch))
        abilities.push(...enabledAt(batch).filter((each) => !abilities.includes(each)))
        const { blockedReason = replay.foreign, last } = yield* Effect.suspend(() => log.apply(batch)).pipe(
          Effect.catchDefect((cause) => Effect.fail(failed(cause)))
        )
        if (blockedReason !== undefined) return yield* notDeployed(blockedReason)
        count(replay.endBatch())
        onApplied(last)
        index = last + 1
      }
    })
  }
)
