/**
 * A sole node in the working directory, with a service whose lots close on dates:
 * `StoredDates.ts DEPLOY [past] [snapshot] [killed]`. It adds some lots, and prints all lots before and after that. It
 * runs on 0.9.0 and later.
 *
 * The state of deploy 1 is a `Table`. Deploy 2 migrates it to a class, whose instances share their rows. Deploy 3
 * raises the `dueVersion`.
 */
import { RaftNode } from "@effect-raft/node"
import { DateTime, Effect, Layer, Logger, Schedule, Schema } from "effect"
import { Raft, RaftConfig, Replicated, Table } from "effect-raft"
import { moveClockToPast } from "./pastClock.ts"
import { printResult } from "./printResult.ts"

const [chosen = "", ...flags] = process.argv.slice(2)
if (flags.includes("past")) moveClockToPast()

const terms = { moment: 30, day: 86_400_000, century: 36_500 * 86_400_000 }

const Term = Schema.Literals(["moment", "day", "century"])

class Lot extends Schema.Class<Lot>("Lot")({
  term: Term,
  openedAt: Schema.Date,
  closesAt: Schema.DateTimeUtc,
  closed: Schema.NullOr(Schema.Struct({ at: Schema.Finite, dueVersion: Schema.Int }))
}) {}

const Lots = Table.schema(Schema.Int, Lot, {
  indexes: { byClosing: ({ closed, closesAt }) => closed === null ? [closesAt] : undefined }
})

type Lots = typeof Lots.Type

class House extends Schema.Class<House>("House")({ lots: Lots }) {}

/** The program's output. It also has the other fields of each lot. */
export interface Printed {
  readonly before: ReadonlyArray<Pick<Lot, "term" | "closed">>
  readonly after: Printed["before"]
  readonly alarms: ReadonlyArray<unknown> | undefined
}

const programOf = <A>(
  deploy: string,
  state: Schema.Codec<A, unknown>,
  make: (lots: Lots) => A,
  lotsOf: (state: A) => Lots
) => {
  class Auctions extends Replicated.Service<Auctions>()("app/Auctions", {
    state,
    commands: { Open: Replicated.command({ payload: { term: Term, count: Schema.Int } }) },
    queries: { All: Replicated.query({ success: Schema.Array(Lot) }) }
  }) {}
  const closing = (dueVersion: number) => ({
    due: (state: A) => Table.due(lotsOf(state), "byClosing"),
    onDue: (state: A, now: number) =>
      make(
        Table.expired(lotsOf(state), "byClosing", { now }).reduce(
          (lots, [id, lot]) => Table.set(lots, id, new Lot({ ...lot, closed: { at: now, dueVersion } })),
          lotsOf(state)
        )
      )
  })
  const layer = Auctions.toLayer(make(Table.empty(Lots)), {
    Open: (state, { count, term }, _, now) => {
      const closesAt = DateTime.makeUnsafe(now + terms[term])
      const added = Array.from(
        { length: count },
        () => new Lot({ term, openedAt: new Date(now), closesAt, closed: null })
      )
      return [make(added.reduce((lots, lot) => Table.set(lots, Table.size(lots), lot), lotsOf(state))), undefined]
    },
    All: (state) => Array.from(lotsOf(state), ([, lot]) => lot)
  }, {
    time: "date",
    migrations: deploy === "1" ? [] : [Replicated.migrateFrom(Lots, make)],
    ...deploy === "3" ? { ...closing(2), dueVersion: 2, previousDue: closing(1) } : closing(1)
  })
  const program = Effect.gen(function*() {
    const [raft, auctions] = [yield* Raft.Raft, yield* Auctions]
    const open = (count: number) =>
      Effect.andThen(
        Effect.forEach(Term.literals, (term) => auctions.Open({ term, count })),
        Effect.repeat(auctions.All(), {
          while: (lots) => lots.some(({ closed, term }) => term === "moment" && closed === null),
          schedule: Schedule.spaced(20)
        })
      )
    const before = yield* auctions.All()
    // The snapshot has a table of several tree nodes, and the log has further commands and deadlines.
    yield* open(40)
    if (flags.includes("snapshot")) yield* raft.snapshot
    const printed: Printed = { before, after: yield* open(2), alarms: (yield* raft.status).alarms }
    return printed
  })
  const node = RaftNode.layer([layer], { directory: "data", listen: "unix:n1.sock" })
  const main = program.pipe(
    Effect.tap((printed) => printResult(printed, flags.includes("killed"))),
    Effect.provide(Layer.provide(node, RaftConfig.layer({ entriesKept: 2, requestTimeout: 60_000 })))
  )
  return { layer, main }
}

export const deployOf = (deploy: string) =>
  deploy === "1"
    ? programOf(deploy, Lots, (lots) => lots, (lots) => lots)
    : programOf(deploy, House, (lots) => new House({ lots }), ({ lots }) => lots)

if (import.meta.main) {
  await deployOf(chosen).main.pipe(Effect.provideService(Logger.LogToStderr, true), Effect.runPromise)
}
