/** Feeds log entries to a `Replay` through the node's own deduplication, cluster time and capabilities. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import * as Stream from "effect/Stream"
import * as Entries from "../../Entries.ts"
import { type Command, StateMachine } from "../../StateMachine.ts"
import { EngineClock } from "../clocks/engineClock.ts"
import { SessionStateMachine } from "../commands/apply/sessionStateMachine.ts"
import * as EntryFormat from "../commands/entryFormat.ts"
import type { SessionTable } from "../commands/sessions/sessionTable.ts"
import { lineOf } from "../reporting/defects.ts"
import type { Finding } from "./finding.ts"
import { notDeployed, RehearsalError } from "./rehearsalError.ts"
import type { Tagged, Tally } from "./tally.ts"
import { printable } from "./values/printer.ts"

type Findings<F> = ReadonlyArray<Finding<F>>

/** Applies the entries to one release or two, and returns what it finds. */
export interface Replay<F> {
  /** Why the log cannot be that of the deployed release. */
  readonly foreign?: string | undefined
  readonly apply: (command: Command) => Effect.Effect<Findings<F>>
  readonly agree: () => Effect.Effect<Findings<F>>
  readonly due: () => number
  readonly wake: (now: number, index: number) => Findings<F>
  /** Runs after each batch of entries. */
  readonly endBatch: () => Findings<F>
}

/** A batch ends at each change of the time, and slicing costs as much as the slice is long. */
const maxBatch = 64

/** Only the first entry of a batch can change the capabilities. */
const enabledAt = (batch: Entries.Entries): ReadonlyArray<string> =>
  Entries.kindAt(batch, batch.first) === Entries.Kind.marked
    ? EntryFormat.decode(Entries.payloadAt(batch, batch.first))?.agreed ?? []
    : []

/** Returns a function that applies entries. `onApplied` receives the last index of each batch. */
export const make = Effect.fnUntraced(
  function*<F extends Tagged>(
    replay: Replay<F>,
    sessionTable: SessionTable,
    tally: Tally<F>,
    onApplied: (index: number) => void
  ) {
    const count = (findings: Findings<F>): void => void tally.add(findings)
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
