/** Random workloads on three databases: see `ThreeDatabases`. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { add } from "../../../../../../test/fixtures/TestCounts.ts"
import type { Request } from "../../../../src/internal/statements/protocol/statement.ts"
import { dumpOfFile } from "../../../dump.ts"
import { command, OneDatabase, request } from "../../../OneDatabase.ts"
import { planning, schema, searching, seededRandom, type Sent, statements, virtualTables } from "../../../statements.ts"
import { type Open, ThreeDatabases } from "../../../ThreeDatabases.ts"

/** The initial schema and the statement generators. */
interface Workload {
  readonly schema: ReadonlyArray<string>
  readonly statements: typeof statements
}

const ordinary: Workload = { schema, statements }

const withPlanning: Workload = {
  schema,
  statements: (random) => [...statements(random), ...planning(random), ...planning(random)]
}

const withModules: Workload = {
  schema: [...schema, ...virtualTables],
  statements: (random) => [...statements(random), ...searching(random), ...planning(random)]
}

const run = async (directory: string, seed: number, steps: number, { schema, statements }: Workload) => {
  const random = seededRandom(seed)
  const pick = <A>(all: ReadonlyArray<A>): A => all[random(all.length)]!
  const all = statements(random)
  const databases = new ThreeDatabases(directory)
  let [open, count]: [Array<Open>, number] = [[], 0]
  const requestOf = ([sql, ...params]: Sent): Request => ({
    sql,
    params,
    form: pick(["rows", "values", "raw"]),
    bigints: random(2) === 0,
    at: 1_700_000_000_000 + count * 1000,
    seed: `${seed}.${count++}`
  })
  for (const sql of schema) databases.propose({ steps: [requestOf([sql])], base: 0, ignoresForeignKeys: false }, 0)
  for (const node of [0, 1, 2]) databases.apply(node, 100)
  const actions: ReadonlyArray<() => unknown> = [
    () => databases.propose({ steps: [requestOf(pick(all)())], base: 0, ignoresForeignKeys: false }, random(3)),
    () =>
      databases.propose(
        { steps: [requestOf(pick(all)()), requestOf(pick(all)())], base: 0, ignoresForeignKeys: false },
        0
      ),
    () => open.push(databases.begin(random(3), random(8) === 0)),
    ...Array.from({ length: 4 }, () => () => {
      const transaction = open[random(Math.max(1, open.length))]
      const isOpen = transaction === undefined || databases.execute(transaction, requestOf(pick(all)()))
      if (!isOpen) open = open.filter((each) => each !== transaction)
    }),
    () => {
      const [ended] = open.splice(random(Math.max(1, open.length)), 1)
      if (ended !== undefined && ended.state.steps.length > 0) databases.commit(ended)
    },
    // One node proposes writes and transactions as a group, usually with no other command in between.
    () => {
      const node = random(3)
      if (random(8) > 0) databases.apply(node, 1000)
      const writes = Array.from({ length: 1 + random(3) }, () => command(requestOf(pick(all)())))
      const ended = open.splice(0, random(3)).flatMap(({ state }) => state.steps.length > 0 ? [state] : [])
      const commands = writes.toSpliced(random(3), 0, ...ended)
      for (const each of commands) databases.propose(each, 0)
      databases.apply(node, 1 + random(8))
    },
    // A single caller, with no other command between its statements and its commit.
    () => {
      const node = random(3)
      databases.apply(node, 1000)
      const transaction = databases.begin(node, false)
      let count = random(4)
      while (count > 0 && databases.execute(transaction, requestOf(pick(all)()))) count--
      if (count === 0 && transaction.state.steps.length > 0) databases.commit(transaction)
      databases.apply(node, 1 + random(3))
    },
    () => databases.apply(random(3), 1 + random(6)),
    () => databases.apply(random(3), 1000),
    () => random(8) === 0 && databases.restart(random(3), random(10)),
    () => random(8) === 0 && databases.copy(random(3), random(3))
  ]
  for (let step = 0; step < steps; step++) await pick(actions)()
  databases.finish(random)
  const [first = "", ...others] = databases.files.map(dumpOfFile)
  for (const other of others) {
    const at = Math.max(0, [...first].findIndex((letter, node) => other[node] !== letter) - 100)
    assert.strictEqual(other.slice(at, at + 300), first.slice(at, at + 300))
    assert.strictEqual(other.length, first.length)
  }
  return databases.counts
}

// Databases trivially agree on a forbidden statement, which would make the tests below vacuous.
it("the random statements are permitted", () => {
  const one = new OneDatabase()
  const generated = [...statements(() => 1), ...searching(() => 1)].map((make) => make())
  const sent = [...withModules.schema.map((sql): Sent => [sql]), ...generated]
  const forbidden = sent.filter(([sql, ...params]) =>
    one.apply(command(request(sql, ...params))).some((result) =>
      "rejection" in result && result.rejection.errcode === 3
    )
  )
  assert.deepStrictEqual(forbidden, [["COMMIT"]])
})

it.effect.each(
  [
    ["have the same content for any batch boundaries", ordinary, Seeds.several(4, 40)],
    ["choose the same query plans after schema and statistics changes", withPlanning, Seeds.several(2, 20)],
    ["agree on virtual tables", withModules, Seeds.several(3, 20)]
  ] as const
)("three databases return the same results and %s", ([, workload, seeds], { task }) =>
  Effect.gen(function*() {
    for (const seed of seeds) {
      const directory = yield* temporaryDirectory
      const counts = yield* Effect.promise(() =>
        run(directory, seed, 500, workload).catch((cause) => {
          throw new Error(`SEED=${seed}: ${cause}`, { cause })
        })
      )
      task.meta.counts = add(task.meta.counts ?? {}, counts)
    }
    // Ensure that no schema deferred work throughout, so that batching and early replies were exercised.
    if (workload !== withModules) assert.isAbove(task.meta.counts?.["predicted"] ?? 0, 0)
  }).pipe(Effect.scoped))
