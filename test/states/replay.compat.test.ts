/**
 * Applies generated logs in lockstep to this version and to a release: 0.5.0 or the latest. The state rule is closed,
 * so both must reach the same verdicts, hashes and states. If this test fails, revert the change to the rule: a replay
 * would drop or add writes.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Equal, Logger } from "effect"
import { join } from "node:path"
import * as Seeds from "../fixtures/Seeds.ts"
import { importProgram, latest, type Release, versions } from "../released/Release.ts"
import { pick, type Random, randomOf } from "./Generated.ts"
import * as Current from "./Lockstep.ts"

const imported = ["Classes.ts", "Generated.ts"].map((name) => join(import.meta.dirname, name))
const load = (release: Release) =>
  importProgram<typeof Current>(release, join(import.meta.dirname, "Lockstep.ts"), ...imported)

/** Release 0.5.0, the only one here whose states may differ from this version's. */
const Older = await load("159a3f6")
const Latest = await load(latest)

type Members = readonly [released: Current.Member, current: Current.Member]

const requestedBy = ({ abilities }: Current.Member) => abilities.filter((name) => !name.startsWith("-"))

const isNormalized = (agreed: ReadonlyArray<string>) => agreed.includes("effect-raft/normalized-states")

/** Picks capabilities that a log can have. */
const agreementOf = (random: Random, [released, current]: Members): ReadonlyArray<string> =>
  pick(random, [
    // Normalization is disabled.
    current.abilities.filter((name) => !/^-?effect-raft\//.test(name)),
    // Some member runs 0.5.0, which requests what the schema needs.
    requestedBy(released),
    // All members have run this version.
    requestedBy(current),
    // A new schema is rolled out on 0.5.0, so the capabilities are those of another schema.
    ...[2, 4].map((odds) =>
      current.abilities.map((name) => name.replace(/^-/, ""))
        .filter((name) => /normalized-states|exact-fields|test\//.test(name) || random(odds) === 0)
    )
  ])

/**
 * The intended difference: where a restart would change the state of 0.5.0, this version has the restored state
 * immediately. Restarts 0.5.0 until it has that state too, and returns whether it got there.
 */
const catchUp = Effect.fnUntraced(function*([released, current]: Members, agreed: ReadonlyArray<string>) {
  for (let restarts = 0; restarts < 16; restarts++) {
    // 0.5.0 takes no snapshot that would lose an omitted tag. It converts that value when the rollout ends.
    if (!(yield* released.restart(yield* released.snapshot))) {
      yield* Effect.forEach([requestedBy(released), agreed], released.agree)
    }
    if (Equal.equals(yield* current.view, yield* released.view)) return true
  }
  return false
})

/** Whether a restored state changes again at the next restore, because a constructor or decoder is not idempotent. */
const keepsChanging = Effect.fnUntraced(function*({ restart, snapshot, view }: Current.Member) {
  const restored = Effect.andThen(Effect.flatMap(snapshot, (text) => restart(text, [])), view)
  return (yield* restored).state !== (yield* restored).state
})

/** Whether 0.5.0 has no single state to compare with, because it depends on the number of round trips. */
const isUnstable = Effect.fnUntraced(function*(released: Current.Member, options: Current.Options) {
  const isOmitted = options.isSecond && (yield* released.snapshot)?.includes("test/Any") === false
  return yield* keepsChanging(isOmitted ? yield* Older.start({ ...options, isSecond: false }) : released)
})

/** Applies one log, and returns its events. */
const replay = Effect.fnUntraced(function*(Released: typeof Current, seed: number, round: number) {
  const random = randomOf(seed * 100_003 + round)
  const origin = pick<Current.Options["origin"]>(random, ["command", "command", "initial state", "migration"])
  const options = { seed: random(2 ** 30), round, origin, isSecond: random(2) === 0 }
  const members: Members = [yield* Released.start(options), yield* Current.start(options)]
  const [released, current] = members
  const events: Array<string> = []
  const where = () => `${JSON.stringify(options)}: ${events.join(", ")}`
  const onBoth = Effect.fnUntraced(function*<A>(step: (member: Current.Member) => Effect.Effect<A>) {
    const expected = yield* step(released)
    assert.strictEqual(yield* step(current), expected, where())
    return expected
  })
  let agreed: ReadonlyArray<string> = []
  for (let index = 0; index < 12; index++) {
    const wasNormalized = isNormalized(agreed)
    const entry = index === 0 ? "agree" : pick(random, ["agree", "swap", "command", "command", "command"])
    if (entry === "agree") {
      agreed = agreementOf(random, members)
      // The entry that enables a service also enables the checks that its initial state needs.
      if (isNormalized(agreed) && options.isSecond && origin === "initial state") {
        agreed = [...new Set([...agreed, ...requestedBy(released)])]
      }
      events.push(`agree [${agreed.join(" ").replaceAll("effect-raft/", "")}]`)
      if (index === 0 && origin === "migration") {
        const earlier = options.isSecond ? `["effect-raft/services",{"test/First":0,"test/Any":0},[]]` : "0"
        if (!(yield* onBoth(({ restart }) => restart(earlier, agreed)))) return events
      } else yield* onBoth(({ agree }) => agree(agreed))
    } else if (entry === "swap") {
      // Each version restores the other's snapshot, as in an upgrade and a rollback.
      const [older, newer] = [yield* released.snapshot, yield* current.snapshot]
      events.push(
        (yield* onBoth((member) => member.restart(member === current ? older : newer))) ? "swapped" : "stayed"
      )
    } else {
      const command = random(2 ** 30)
      events.push((yield* onBoth(({ apply }) => apply(command))) ? "kept" : "failed")
    }
    const [expected, found] = [yield* released.view, yield* current.view]
    if (Equal.equals(found, expected)) continue
    if (Released !== Older) assert.deepStrictEqual(found, expected, where())
    // Only a value that the full rule has not accepted may differ.
    const startsRule = index === 0 || isNormalized(agreed) !== wasNormalized
    const isRollout = isNormalized(agreed) && requestedBy(released).some((name) => !agreed.includes(name))
    if ((startsRule || isRollout) && (yield* catchUp(members, agreed))) events.push("ahead")
    else if (entry !== "command" && (yield* isUnstable(released, options))) return [...events, "unstable"]
    else assert.deepStrictEqual(found, expected, where())
  }
  return events
})

it.effect.each(Seeds.several(1, 5))(
  "generated logs give the same verdicts, hashes and states as in 0.5.0, seed %i",
  (seed) =>
    Effect.gen(function*() {
      const events: Array<string> = []
      for (let round = 0; round < Seeds.amount(360, 360, 120); round++) {
        events.push(...yield* replay(Older, seed, round))
      }
      assert.includeMembers(events, ["kept", "failed", "swapped", "ahead"])
    }).pipe(Effect.provide(Logger.layer([])))
)

it.effect.each(Seeds.several(1, 5))(
  `generated logs give the same verdicts, hashes and states as in ${versions[latest]}, without exception, seed %i`,
  (seed) =>
    Effect.gen(function*() {
      const events: Array<string> = []
      for (let round = 0; round < Seeds.amount(120, 360, 60); round++) {
        events.push(...yield* replay(Latest, seed, round))
      }
      assert.includeMembers(events, ["kept", "failed", "swapped"])
    }).pipe(Effect.provide(Logger.layer([])))
)
