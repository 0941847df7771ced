import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import * as LogReplay from "../../src/integration/LogReplay.ts"
import * as EntryFormat from "../../src/internal/commands/entryFormat.ts"
import { SessionTable } from "../../src/internal/commands/sessions/sessionTable.ts"
import * as SessionTableSnapshot from "../../src/internal/commands/sessions/sessionTableSnapshot.ts"
import * as StateMachine from "../../src/StateMachine.ts"

it.effect("a replay drops the commands that the snapshot or an earlier entry has applied", () =>
  Effect.gen(function*() {
    const table = new SessionTable()
    table.admit(1, { key: new Uint8Array(8) })
    table.consume(2, 1, 1)
    const machine = StateMachine.make({ apply() {}, read() {}, restore() {}, snapshot: () => Uint8Array.of(7) })
    const { head, state } = yield* SessionTableSnapshot.take(machine, table)
    // Each chunk overwrites the previous one, as the chunks of a backup may.
    const reused = new Uint8Array(1)
    const bytes = Stream.fromIterable([...head]).pipe(
      Stream.rechunk(1),
      Stream.map((byte) => reused.fill(byte)),
      Stream.concat(state)
    )

    const replay = LogReplay.make()
    assert.deepStrictEqual(yield* Stream.runCollect(replay.state(bytes)), [Uint8Array.of(7)])
    const numbered = (number: number) => ({ numbered: { session: 1, number }, command: Uint8Array.of(number) })
    const rows = [numbered(1), numbered(2), { agreed: ["capability"] }, numbered(2), numbered(3)].map(EntryFormat.rowOf)
    const commands = replay.commands({ first: 3, runs: [{ start: 3, term: 1 }], ...EntryFormat.join(rows) })
    assert.deepStrictEqual(commands.map(({ payload, position }) => [position.index, ...payload]), [[4, 2], [7, 3]])
  }))
