/** Members that run the oldest and the newest allowed Effect agree on a state with every built-in schema. */
import { assert, it } from "@effect/vitest"
import { Effect, Record } from "effect"
import type { Raft } from "effect-raft"
import { eventually } from "../fixtures/eventually.ts"
import * as Application from "../stacks/Application.ts"
import * as Members from "./Members.ts"
import * as Versions from "./Versions.ts"

const { ids } = Members

/** Effect cannot encode these as JSON, or only asynchronously. A state uses their `FromString` forms instead. */
const withoutJson = /^(?:Cookie|File|HostPort|(?:Inet|Ip|Mac|Socket|UnixPath)(?!\w*FromString)\w+)$/

const samplesIn = Effect.fnUntraced(function*(project: string) {
  const { missing, samples }: { missing: Array<string>; samples: Record<string, Array<unknown>> } = JSON.parse(
    yield* Application.run(project, ["node", "samples.ts"])
  )
  assert.deepStrictEqual(missing, [], "add these constructors to builtInSchemas.ts")
  const empty = Record.keys(Record.filter(samples, (each, name) => each.length === 0 && !withoutJson.test(name)))
  assert.deepStrictEqual(empty, [], "add a value for each of these schemas to samples.ts")
  return Record.filter(samples, (each) => each.length > 0)
})

/** The hashes of the last comparison that a member has stored, if a peer had the same state. */
const confirmedHashes = (folder: string, since: number) => {
  const { hashes, index, isConfirmed } = JSON.parse(Application.historyOf(folder)).replay.baselines.at(-1)
  assert.isTrue(isConfirmed && index >= since, "no comparison covers the last command")
  return hashes
}

// SQL needs a later Effect than the core, which has further schemas.
it.live.each(["raft", "sql"])(
  "members agree from the oldest Effect that %s allows to the newest",
  (folder) =>
    Effect.gen(function*() {
      const oldest = yield* Versions.install(Versions.onlyEffect(Versions.oldestOf(folder)))
      const newest = yield* Versions.install(Versions.onlyEffect(Versions.newestOf(folder)))
      yield* samplesIn(newest)
      const [samples, members] = [yield* samplesIn(oldest), yield* Members.make]
      const start = (id: Members.Id, project: string) =>
        members.start(id, project, "./Shelves.ts", { SCHEMAS: Record.keys(samples).join() })
      const status = (id: Members.Id) => members.call<Raft.RaftStatus>(id, "status")

      /** Queries read the values on one member only, and commands then store the same values again. */
      const round = Effect.fnUntraced(function*(writer: Members.Id, reader: Members.Id) {
        assert.deepStrictEqual(yield* members.call(writer, "put", samples), [])
        yield* members.call(reader, "read")
        assert.deepStrictEqual(yield* members.call(writer, "move"), [])
      })

      const assertAgreement = Effect.fnUntraced(function*(rounds: number) {
        const { applied } = yield* status("n1")
        const repeated = (values: Array<unknown>) => Array.from({ length: rounds }, () => values).flat()
        const shelves = Record.map(samples, (values) => ({ front: [], back: repeated(values) }))
        for (const id of ids) assert.deepStrictEqual(yield* members.call(id, "all"), { shelves, process: 0 }, id)
        const [first, ...others] = yield* eventually(
          "each member has stored a confirmed comparison",
          Effect.try(() => ids.map((id) => confirmedHashes(members.folderOf(id), applied))),
          { every: 200 }
        )
        assert.property(first, "app/Shelves")
        assert.deepStrictEqual(others, [first, first])
        for (const id of ids) assert.deepStrictEqual((yield* status(id)).alarms ?? [], [], id)
      })

      yield* Effect.all([start("n1", newest), start("n2", oldest), start("n3", oldest)])
      yield* round("n1", "n2")
      yield* round("n2", "n1")
      yield* assertAgreement(2)

      // Each version restores the snapshot of the other one, and replays the commands after it.
      for (const id of ["n1", "n2"] as const) yield* members.call(id, "snapshot")
      yield* round("n3", "n3")
      for (const [id, project] of [["n1", oldest], ["n2", newest]] as const) {
        yield* members.stop(id)
        yield* start(id, project)
        yield* members.call(id, "ready")
      }
      yield* round("n1", "n2")
      yield* assertAgreement(4)

      // Members whose schemas look different do not compare their states, and raise no alarm either.
      yield* members.call("n1", "diverge")
      yield* eventually(
        "n2 has a state alarm",
        Effect.map(status("n2"), ({ alarms = [] }) => assert.include(alarms.map(({ kind }) => kind), "state")),
        { every: 200 }
      )
    }),
  1_200_000
)
