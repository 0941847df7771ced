/**
 * The rehearsal's verdict is the members' verdict. Each seed generates a service and a log, and plants a change. If the
 * rehearsal passes, three members must roll the change out with equal states.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Option, Random } from "effect"
import * as Seeds from "../../fixtures/Seeds.ts"
import * as Members from "../Members.ts"
import { columns, type Input } from "./columns.ts"
import { changedLists, converted, correct, edited, mistakes, type Plant } from "./plants.ts"
import { type Design, releaseOf, Shop } from "./Shop.ts"

type Call = readonly [name: "Put" | "Patch" | "Drop" | "Tick", input: Input]

const pick = <const A>(choices: ReadonlyArray<A>) =>
  Effect.map(Random.shuffle(choices), (all) => all.reduce((first) => first))

const some = <A>(choices: ReadonlyArray<A>, most: number) =>
  Effect.zipWith(Random.shuffle(choices), Random.nextIntBetween(0, most), (all, count) => all.slice(0, count))

const randomCall = Effect.gen(function*() {
  const text = yield* pick([undefined, undefined, "", "note"])
  const input = {
    id: yield* Random.nextIntBetween(1, 4),
    n: yield* Random.nextIntBetween(0, 7),
    tags: yield* some(["a", "bb", "ccc", "dddd"], 4),
    ...text !== undefined && { text }
  }
  const call: Call = [yield* pick(["Put", "Put", "Put", "Patch", "Patch", "Drop"]), input]
  return call
})

const generate = Effect.fnUntraced(function*(plant: Plant) {
  const { price, ...others } = columns
  const column = plant.column ?? (yield* pick(Object.values(others)))
  const rest = yield* some(Object.values(others).filter((each) => each !== column), 3)
  const first: Design = {
    collection: yield* pick(["Table", "Table", "HashMap", "Map"]),
    isClass: yield* Random.nextBoolean,
    columns: [price, ...rest, column],
    migrations: []
  }
  // The deployed release has one step, which a mistake can move.
  const deployed = converted(first, price)
  const log = yield* Effect.replicateEffect(randomCall, yield* Random.nextIntBetween(2, 12))
  // The number of calls before the snapshot, if there is one.
  const snapshotAt = yield* pick([undefined, log.length, yield* Random.nextIntBetween(1, log.length - 1)])
  const later = yield* Effect.replicateEffect(randomCall, 3)
  return { deployed, next: plant.change(deployed, column), log, snapshotAt, later }
})

type Case = Effect.Success<ReturnType<typeof generate>>

const describe = ({ deployed: { collection, columns, isClass }, log, snapshotAt }: Case) =>
  JSON.stringify({ collection, isClass, columns: columns.map(({ name }) => name), snapshotAt, log })

const shop = Effect.map(Effect.serviceOption(Shop), Option.getOrThrow)

const send = ({ cluster }: Members.Members, [name, input]: Call) =>
  cluster.leader.run(Effect.flatMap(shop, (client) => Effect.asVoid(client[name](input))))

/** Returns why the rollout failed, if it did. One call follows each restart. */
const rollOut = Effect.fnUntraced(function*(members: Members.Members, next: Members.Release, calls: Case["later"]) {
  for (const [at, id] of Members.ids.entries()) {
    const failure = yield* members.restart(id, next, yield* pick(["stop", "stop", "kill"]))
    if (failure !== undefined) return [failure]
    // A command without its `previous` handler is busy during the rollout.
    for (const call of calls.slice(at, at + 1)) yield* Effect.catchTag(send(members, call), "Busy", () => Effect.void)
  }
  const faults = yield* members.faults
  if (faults.length > 0) return faults
  const stored = Effect.flatMap(shop, (client) => client.Stored())
  const states = yield* Effect.forEach(Members.ids, (id) => members.cluster.node(id).run(stored))
  return new Set(states).size === 1 ? [] : ["the states differ", ...states]
})

/** Writes the log, and rehearses. Unless `isForced`, only a deploy without problems is rolled out. */
const deploy = (generated: Case, seed: number, { isCorrect = false, isForced = false }) => {
  const { deployed, later, log, next, snapshotAt } = generated
  return Members.run(releaseOf(deployed), seed, (members) =>
    Effect.gen(function*() {
      for (const [at, call] of log.entries()) {
        yield* send(members, call)
        if (at + 1 === snapshotAt) yield* members.snapshot
      }
      const release = releaseOf(next)
      const problems = yield* Effect.delay(members.rehearse(release), "1 second")
      // A rehearsal vouches only for the logged calls, so later calls must not reach a mistake.
      const calls = isCorrect ? later : later.map(([, input]): Call => ["Tick", input])
      const failures = problems.length === 0 || isForced ? yield* rollOut(members, release, calls) : []
      // The scenario would otherwise fail by itself, without the case.
      for (const id of Members.ids) yield* members.cluster.node(id).kill
      return { problems, failures }
    }))
}

const seeds = Seeds.several(10, 200)

const caseOf = (name: string, plant: Plant, seed: number) => Random.withSeed(generate(plant), `${name} ${seed}`)

it.effect.each(Object.entries(correct))(
  "passes $0, which then rolls out",
  ([name, plant]) =>
    Effect.forEach(seeds, (seed) =>
      Effect.gen(function*() {
        const generated = yield* caseOf(name, plant, seed)
        const outcome = yield* deploy(generated, seed, { isCorrect: true })
        assert.deepStrictEqual(outcome, { problems: [], failures: [] }, `seed ${seed}: ${describe(generated)}`)
      }))
)

it.effect.each(Object.entries(mistakes))("passes $0 only if it rolls out", ([name, plant]) =>
  Effect.gen(function*() {
    let isReported = false
    // The search continues until the data reaches the mistake, so that each mistake is also reported once.
    for (let seed = Seeds.first; seeds.includes(seed) || !isReported; seed++) {
      assert.isBelow(seed, Seeds.first + seeds.length + 30, "no rehearsal has reported the mistake")
      const generated = yield* caseOf(name, plant, seed)
      const { failures, problems } = yield* deploy(generated, seed, {})
      assert.deepStrictEqual(failures, [], `seed ${seed}: ${describe(generated)}\n${failures.join("\n")}`)
      isReported ||= problems.length > 0
    }
  }))

it.effect.each(Object.entries(changedLists))(
  "reports $0, even if no call follows the snapshot",
  ([name, plant]) =>
    Effect.forEach(seeds, (seed) =>
      Effect.gen(function*() {
        const generated = yield* caseOf(name, plant, seed)
        const snapshotAt = seed % 2 === 1 ? generated.log.length : generated.snapshotAt
        const { problems } = yield* deploy({ ...generated, snapshotAt }, seed, {})
        assert.isNotEmpty(problems, `seed ${seed}: ${describe({ ...generated, snapshotAt })}`)
      }))
)

it.effect("a reported mistake fails the rollout if it is deployed anyway", () =>
  Effect.gen(function*() {
    const generated = yield* caseOf("forced", { change: edited, column: columns.weight }, 1)
    const log: Array<Call> = [["Put", { id: 1, n: 1, tags: [] }]]
    const { failures, problems } = yield* deploy({ ...generated, log, snapshotAt: undefined }, 1, { isForced: true })
    assert.deepStrictEqual(problems.map(({ kind }) => kind), ["UndeclaredEdit"])
    assert.match(failures.join(), /app\/Shop.*n1 is not ready/s)
  }))
